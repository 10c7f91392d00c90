import { once } from "node:events";
import { LocalCluster } from "#cli/cluster";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { DEFAULT_PORT } from "./action.ts";

/** The maximum number of servers in a local cluster. */
const SERVERS_MAX = 7;
/** The maximum number of clients in a local cluster. Each gets a thousand ports for its tasks. */
const CLIENTS_MAX = 12;

export const command: Command = {
  path: ["cluster"],
  summary: "Runs a region of several agents on this machine",
  usage: "[options]",
  help: `Starts servers and clients on the loopback address, with TLS and access control, and prints how to use them.
Ctrl-C ends all agents and tasks, and removes their files.

In another terminal, \`cluster kill\`, \`start\`, \`cut\` and \`heal\` let you watch what happens when an agent fails.`,
  usesApi: false,
  handlesSignals: true,
  flags: [
    { name: "clients", type: "int", value: "count", help: "The number of clients. Default 2." },
    {
      name: "http-port",
      type: "int",
      value: "port",
      help: "The agents use free ports from this one upwards. Default 4646.",
    },
    { name: "servers", type: "int", value: "count", help: "The number of servers. Default 3." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const [servers, clients] = [flags.int("servers") ?? 3, flags.int("clients") ?? 2];
  const httpPort = flags.int("http-port") ?? DEFAULT_PORT;
  if (args.length > 0) return failUsage(context, `${args[0]} is not one of kill, start, cut and heal`);
  if (servers < 1 || servers > SERVERS_MAX) return failUsage(context, `-servers must be between 1 and ${SERVERS_MAX}`);
  if (clients < 0 || clients > CLIENTS_MAX) return failUsage(context, `-clients must be between 0 and ${CLIENTS_MAX}`);
  if (httpPort < 1) return failUsage(context, "-http-port must be at least 1");
  const signal = interruption();
  const tell = (sentence: string): void => io.out(`==> ${sentence}\n`);
  tell("Starting the agents");
  const cluster = await LocalCluster.start({ servers, clients, httpPort, signal, tell });
  if (!cluster.ok) return signal.aborted ? 0 : fail(context, "", cluster.failure);
  io.out(instructions(cluster.value, httpPort));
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

function instructions({ agents, token, files, authorityPath }: LocalCluster, httpPort: number): string {
  const option = httpPort === DEFAULT_PORT ? "" : `-http-port ${httpPort} `;
  const target = option + ((agents[1] ?? agents[0])?.plan.name ?? "");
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

The configurations and logs are in ${files}. Press Ctrl-C to remove everything.
`;
}
