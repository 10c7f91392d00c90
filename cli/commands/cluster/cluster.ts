import { once } from "node:events";
import { LocalCluster } from "#cli/cluster";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { DEFAULT_PORT } from "./action.ts";

const REGIONS_MAX = 5;
/** The maximum number of servers in a region of a local cluster. */
const SERVERS_MAX = 7;
/** The maximum number of clients in all regions together. Each gets a thousand ports for its tasks. */
const CLIENTS_MAX = 12;

export const command: Command = {
  path: ["cluster"],
  summary: "Runs a region of several agents on this machine",
  usage: "[options]",
  help: `Starts servers and clients on the loopback address, with TLS and access control, and prints how to use them.
Ctrl-C stops all agents and tasks, and removes their files.

In another terminal, \`cluster kill\`, \`start\`, \`cut\` and \`heal\` let you watch what happens when an agent or a region fails.`,
  usesApi: false,
  handlesSignals: true,
  flags: [
    { name: "clients", type: "int", value: "count", help: "The number of clients in each region. Default 2." },
    {
      name: "http-port",
      type: "int",
      value: "port",
      help: "The agents use free ports from this one upwards. Default 4646.",
    },
    {
      name: "regions",
      type: "text",
      value: "names",
      help: "The regions, separated by commas. The first one is authoritative. Default global.",
    },
    { name: "servers", type: "int", value: "count", help: "The number of servers in each region. Default 3." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const [servers, clients] = [flags.int("servers") ?? 3, flags.int("clients") ?? 2];
  const httpPort = flags.int("http-port") ?? DEFAULT_PORT;
  if (args.length > 0) return failUsage(context, `${args[0]} is not one of kill, start, cut and heal`);
  if (servers < 1 || servers > SERVERS_MAX) return failUsage(context, `-servers must be between 1 and ${SERVERS_MAX}`);
  const regions = [...new Set((flags.text("regions") ?? "global").split(","))];
  if (regions.length > REGIONS_MAX || !regions.every((region) => /^[a-z][a-z\d-]{0,19}$/.test(region)))
    return failUsage(context, `-regions takes up to ${REGIONS_MAX} short names in lower case, such as eu,us,ap`);
  const clientsMax = Math.floor(CLIENTS_MAX / regions.length);
  if (clients < 0 || clients > clientsMax) return failUsage(context, `-clients must be between 0 and ${clientsMax}`);
  if (httpPort < 1) return failUsage(context, "-http-port must be at least 1");
  const signal = interruption();
  const tell = (sentence: string): void => io.out(`==> ${sentence}\n`);
  tell("Starting the agents");
  const cluster = await LocalCluster.start({ regions, servers, clients, httpPort, signal, tell });
  if (!cluster.ok) return signal.aborted ? 0 : fail(context, "", cluster.failure);
  io.out(instructions(cluster.value, httpPort, regions));
  if (!signal.aborted) await once(signal, "abort");
  await cluster.value.remove();
  tell("The cluster is removed");
  return 0;
}

function interruption(): AbortSignal {
  const interrupted = new AbortController();
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => interrupted.abort());
  return interrupted.signal;
}

function instructions(
  { agents, token, files, authorityPath }: LocalCluster,
  httpPort: number,
  regions: readonly string[],
): string {
  const option = httpPort === DEFAULT_PORT ? "" : `-http-port ${httpPort} `;
  const target = option + ((agents[1] ?? agents[0])?.plan.name ?? "");
  const last = regions.at(-1);
  const regional = `Use another region, cut it off, and reconnect it:

    drover node status -region ${last}
    drover cluster cut ${option}${last}
    drover cluster heal ${option}${last}

`;
  return `==> The cluster is ready. Every agent answers every request:

${agents.map(({ plan, address }) => `    ${plan.name}  ${address}`).join("\n")}

Use it in another terminal:

    export DROVER_ADDR=${agents[0]?.address}
    export DROVER_CACERT=${authorityPath}
    export DROVER_TOKEN=${token}
    drover server members
    drover node status

Let an agent fail and come back:

${["kill", "start", "cut", "heal"].map((action) => `    drover cluster ${action} ${target}`).join("\n")}

${regions.length > 1 ? regional : ""}The configurations and logs are in ${files}. Press Ctrl-C to remove everything.
`;
}
