import { type Command, type Context, fail, failUsage } from "#cli/shell";

/** The exit codes of Nagios, which the script checks of Consul use too. */
const [WARNING, CRITICAL] = [1, 2];

export const command: Command = {
  path: ["check"],
  summary: "Check the health of an agent, for monitoring systems",
  usage: "[options]",
  help: "Exits with 0 if the agent is healthy, with 1 if it knows too few servers, and with 2 if it does not answer, its server\nhas no leader, or its client reaches no server.",
  usesApi: true,
  flags: [
    {
      name: "min-peers",
      type: "int",
      value: "count",
      help: "The number of other servers that a server must have. Default 0.",
    },
    {
      name: "min-servers",
      type: "int",
      value: "count",
      help: "The number of servers that a client must know. Default 1.",
    },
  ],
  run,
};

interface Stats {
  readonly raft?: { readonly num_peers: string };
  readonly client?: { readonly known_servers: string };
}

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const health = await api.call("agent.health");
  const self = health.ok ? await api.call("agent.self") : health;
  if (!self.ok) {
    fail(context, "The agent is not healthy: ", self.failure);
    return CRITICAL;
  }
  const { raft, client } = (JSON.parse(self.value.body) as { readonly stats: Stats }).stats;
  const [what, count, wanted] = raft
    ? ["peers", Number(raft.num_peers), flags.int("min-peers") ?? 0]
    : ["servers", client?.known_servers.split(",").filter(Boolean).length ?? 0, flags.int("min-servers") ?? 1];
  if (count >= wanted) return 0;
  io.out(`The agent knows ${count} ${what}, but should know ${wanted}\n`);
  return WARNING;
}
