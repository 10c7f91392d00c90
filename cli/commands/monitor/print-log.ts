import { failure } from "#core/base";
import { findNodeId } from "#cli/commands/node";
import { type Context, fail, failUsage, type Flag, follow, frameReader } from "#cli/shell";

export const agentFlags: readonly Flag[] = [
  { name: "node-id", type: "text", value: "node", help: "Asks the agent of this node." },
  { name: "server-id", type: "text", value: "server", help: "Asks the server with this name or id, or the leader." },
];

const ENDED = failure("unavailable", "The agent has stopped, or the connection to it has broken", {
  hint: "when it answers again, `drover monitor -tail 100` begins with its latest lines",
});

/** Prints the log of the agent that `agentFlags` choose. If that fails, `prefix` is printed before the reason. */
export async function printLog(
  context: Context,
  endpoint: "agent.monitor" | "agent.monitor.export",
  parameters: Readonly<Record<string, string | number | boolean | undefined>>,
  prefix: string,
): Promise<number> {
  const { api, args, flags, io, program, command, signal } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const nodeId = await findNodeId(context);
  if (!nodeId.ok) return fail(context, "==> ", nodeId.failure);
  const query = { ...parameters, node_id: nodeId.value, server_id: flags.text("server-id") };
  let hasBegun = false;
  // Unlike plain text, frames begin with a heartbeat, which tells a log that has ended from one that never began.
  const onChunk = frameReader(({ Data }) => {
    hasBegun = true;
    if (Data) io.out(Buffer.from(Data, "base64"));
  });
  const followed = await follow(context, api.pathOf(endpoint, { query }), onChunk);
  const isCutOff = !followed.ok || (endpoint === "agent.monitor" && !signal.aborted);
  if (hasBegun && isCutOff) return fail(context, "==> ", ENDED);
  if (followed.ok) return 0;
  const code = fail(context, prefix, followed.failure);
  io.err(`==> For additional help try '${program} ${command} -help'\n`);
  return code;
}
