import { err, ok, type Result } from "#core/base";
import { NodeChangeResponse, type NodeListStub } from "#core/model";
import { parseDuration } from "#core/values";
import { encodeValue } from "#core/wire";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { findChosenNode } from "./find.ts";
import { monitorDrain } from "./monitor-drain.ts";

const HOUR_NS = 3600 * 1e9;
/** The deadline for `-force`. Any negative value makes the drain move all allocations at once. */
const AT_ONCE_NS = -1e9;

export const command: Command = {
  path: ["node", "drain"],
  aliases: [["node-drain"]],
  summary: "Toggle drain mode on a given node",
  usage: "[options] <node>",
  help: "Moves the allocations of a node to other nodes, and keeps new ones away from it. The migrate blocks of the jobs say how many move\nat a time. The command follows the drain until nothing is left on the node, so that its machine can be stopped.",
  usesApi: true,
  flags: [
    {
      name: "deadline",
      type: "text",
      value: "duration",
      help: "The time after which everything that is left moves at once. Default 1h.",
    },
    { name: "detach", type: "bool", help: "Returns at once instead of following the drain." },
    { name: "disable", type: "bool", help: "Ends the drain. The node accepts allocations again." },
    { name: "enable", type: "bool", help: "Begins a drain, or changes the one in progress." },
    { name: "force", type: "bool", help: "Moves everything at once, without waiting for healthy replacements." },
    { name: "ignore-system", type: "bool", help: "Leaves system jobs on the node." },
    { name: "keep-ineligible", type: "bool", help: "With -disable, keeps new allocations away from the node." },
    {
      name: "m",
      type: "text",
      value: "message",
      help: "A note about the drain. `node status NODE` shows it until the node accepts allocations again.",
    },
    { name: "meta", type: "list", value: "key=value", help: "Another note. May be given several times." },
    { name: "monitor", type: "bool", help: "Follows a drain without changing it." },
    { name: "no-deadline", type: "bool", help: "Waits as long as it takes. Batch jobs can always finish then." },
    { name: "self", type: "bool", help: "Chooses the node of the agent that answers." },
    { name: "yes", type: "bool", help: "Has no effect, because this command never asks. Scripts may pass it." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags } = context;
  const [enable, disable, monitor] = [flags.bool("enable"), flags.bool("disable"), flags.bool("monitor")];
  if (enable === disable && (enable || !monitor))
    return failUsage(context, "Either the '-enable' or '-disable' flag must be set, unless using '-monitor'");
  if (flags.has("deadline") && (flags.bool("force") || flags.bool("no-deadline")))
    return failUsage(context, "-deadline can't be combined with -force or -no-deadline");
  if (flags.bool("force") && flags.bool("no-deadline"))
    return failUsage(context, "-force and -no-deadline are mutually exclusive");
  if (args.length !== (flags.bool("self") ? 0 : 1))
    return failUsage(context, "Node ID must be specified if -self isn't being used");
  const body = bodyOf(context, enable);
  if (!body.ok) return fail(context, "", body.failure);
  const found = await findChosenNode(context);
  if (!found.ok) return fail(context, "", found.failure);
  if (monitor && !enable && !disable) return monitorDrain(context, found.value.id);
  return change(context, found.value, body.value, enable);
}

async function change(context: Context, { id }: NodeListStub, body: object, enable: boolean): Promise<number> {
  const { api, flags, io } = context;
  const answer = await api.read("node.drain", NodeChangeResponse, { params: { id }, body: encodeValue(body) });
  if (!answer.ok) return fail(context, "Error updating drain specification: ", answer.failure);
  const done = `Node ${JSON.stringify(id)} drain strategy ${enable ? "set" : "unset"}`;
  if (enable && !flags.bool("detach")) return monitorDrain(context, id, done);
  io.out(`${done}\n`);
  return 0;
}

function bodyOf({ flags }: Context, enable: boolean): Result<object> {
  const deadlineNs = deadlineOf(flags.text("deadline"), flags.bool("force"), flags.bool("no-deadline"));
  if (!deadlineNs.ok) return deadlineNs;
  const pairs = flags.list("meta").map((pair) => {
    const at = pair.indexOf("=");
    return at === -1 ? [pair, ""] : [pair.slice(0, at), pair.slice(at + 1)];
  });
  const message = flags.text("m");
  const notes = message === undefined ? pairs : [...pairs, ["message", message]];
  const Meta = notes.length === 0 ? null : Object.fromEntries(notes);
  if (!enable) return ok({ DrainSpec: null, MarkEligible: !flags.bool("keep-ineligible"), Meta });
  return ok({ DrainSpec: { Deadline: deadlineNs.value, IgnoreSystemJobs: flags.bool("ignore-system") }, Meta });
}

function deadlineOf(text: string | undefined, isForced: boolean, isUnlimited: boolean): Result<number> {
  if (isForced) return ok(AT_ONCE_NS);
  if (isUnlimited) return ok(0);
  if (text === undefined) return ok(HOUR_NS);
  const parsed = parseDuration(text);
  const start = `Failed to parse deadline ${JSON.stringify(text)}`;
  const hint = "write a number and a unit, such as 90s, 30m or 2h";
  if (typeof parsed === "string")
    return err("invalid", `${start}: time: invalid duration ${JSON.stringify(text)}`, { hint });
  if (parsed <= 0) return err("invalid", "A positive deadline must be given", { hint });
  return ok(parsed);
}
