import type { Failure } from "#core/base";
import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["server", "join"],
  aliases: [["server-join"]],
  summary: "Join server nodes together",
  usage: "[options] <address>...",
  help: "Introduces this server to the servers at these gossip addresses, which may be in other regions. The default port is 4648. An address may also be a cloud auto-join string in quotes.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const { api, args, io } = context;
  if (args.length === 0) return failUsage(context, "One or more node addresses must be given as arguments");
  let joined = 0;
  for (const address of args) {
    const answer = await api.call("agent.join", { query: { address } });
    if (!answer.ok) return fail(context, "Error joining: ", withoutCredentials(answer.failure));
    const { num_joined: count, error } = JSON.parse(answer.value.body) as { num_joined: number; error: string };
    if (error !== "") io.err(`Error joining: failed joining: ${error}\n`);
    joined += count;
  }
  if (joined === 0) return 1;
  io.out(`Joined ${joined} servers successfully\n`);
  return 0;
}

/** Redacts auto-join strings, which may contain credentials, from the URL that a connection error quotes. */
function withoutCredentials(reason: Failure): Failure {
  return { ...reason, message: reason.message.replace(/address=[^&"]*%3D[^&"]*/g, "address=<redacted>") };
}
