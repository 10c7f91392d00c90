import type { Allocation } from "#core/model";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { chooseAllocation, existingTask } from "./find.ts";

export const command: Command = {
  path: ["alloc", "pause"],
  summary: "Override the schedule of a task",
  usage: "[options] <allocation> <task>",
  help: "Overrides the schedule block of a task, to stop or start it. -state=scheduled removes the override.",
  usesApi: true,
  flags: [
    { name: "state", type: "text", value: "state", help: "One of pause, run and scheduled. Default pause." },
    { name: "status", type: "bool", help: "Prints the current state and changes nothing." },
    { name: "task", type: "text", value: "name", help: "The task whose schedule to override." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, api } = context;
  if (args[0] === undefined || args.length > 2)
    return failUsage(context, "This command takes up to two arguments: <alloc-id> <task>");
  const alloc = await chooseAllocation(context, args[0]);
  if (!alloc.ok) return fail(context, "", alloc.failure);
  const task = existingTask(alloc.value, flags.text("task") ?? args[1]);
  if (!task.ok) return fail(context, "", task.failure);
  if (flags.bool("status")) return showState(context, alloc.value, task.value);
  const { id, namespace } = alloc.value;
  const body = JSON.stringify({ Task: task.value, ScheduleState: flags.text("state") ?? "pause" });
  const sent = await api.call("allocation.pause", { params: { id }, query: { namespace }, body });
  return sent.ok ? 0 : fail(context, "Error setting task pause state: ", sent.failure);
}

async function showState(context: Context, { id, namespace }: Allocation, task: string): Promise<number> {
  const answer = await context.api.call("allocation.pause.read", { params: { id }, query: { namespace, task } });
  if (!answer.ok) return fail(context, "Error getting task pause state: ", answer.failure);
  const { ScheduleState: state } = JSON.parse(answer.value.body) as { readonly ScheduleState: string };
  context.io.out(`${state || "scheduled_run"}\n`);
  return 0;
}
