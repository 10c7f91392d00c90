import { encodeValue } from "#core/wire";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { PAIR_HELP, PAIR_USAGE, pairOf } from "./pair.ts";

export const command: Command = {
  path: ["intention", "create"],
  summary: "Allow or deny the calls of one service to another",
  usage: "[options] <source> <destination>",
  help: `Allows the source to call the destination. Calls that no intention allows are denied. For rules about single HTTP
requests, write a service-intentions entry with \`config write\`.

${PAIR_HELP} The name * stands for all services of a namespace, and the
source */* for all services of the region.`,
  usesApi: true,
  takesLateOptions: true,
  flags: [
    { name: "allow", type: "bool", help: "Allows the calls. This is the default." },
    { name: "deny", type: "bool", help: "Denies the calls." },
    { name: "description", type: "text", value: "text", help: "Describes the intention." },
    { name: "replace", type: "bool", help: "Replaces the intention if it exists." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  const pair = pairOf(context);
  if (!pair) return failUsage(context, PAIR_USAGE);
  if (flags.bool("allow") && flags.bool("deny")) return failUsage(context, "Use only one of -allow and -deny");
  const action = flags.bool("deny") || (flags.has("allow") && !flags.bool("allow")) ? "deny" : "allow";
  const answer = await api.call("mesh.intention.put", {
    query: { ...pair, replace: flags.bool("replace") },
    body: encodeValue({ Action: action, Description: flags.text("description") ?? "" }),
  });
  if (!answer.ok) return fail(context, "Error creating intention: ", answer.failure);
  io.out(`Created: ${args.join(" => ")} (${action})\n`);
  return 0;
}
