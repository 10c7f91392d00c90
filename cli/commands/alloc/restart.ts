import { ok } from "#core/base";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { chooseAllocation, existingTask, requireRunningTask } from "./find.ts";

export const command: Command = {
  path: ["alloc", "restart"],
  summary: "Restart a running allocation",
  usage: "[options] <allocation> <task>",
  help: "Restarts a task, or all running tasks of an allocation, on the same node.",
  usesApi: true,
  flags: [
    { name: "all-tasks", type: "bool", help: "Also reruns the tasks that have finished, such as prestart tasks." },
    { name: "task", type: "text", value: "name", help: "The task to restart." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, api } = context;
  const [wanted, named] = [args[0], flags.text("task") ?? args[1]];
  if (wanted === undefined || args.length > 2)
    return failUsage(context, "This command takes one or two arguments: <alloc-id> <task>");
  if (flags.bool("all-tasks") && named !== undefined) {
    context.io.err("The -all-tasks option is not allowed when restarting a specific task.\n");
    return 1;
  }
  const alloc = await chooseAllocation(context, wanted);
  if (!alloc.ok) return fail(context, "", alloc.failure);
  const task = named === undefined ? ok("") : existingTask(alloc.value, named);
  if (!task.ok) return fail(context, "", task.failure);
  const { id, namespace, taskStates } = alloc.value;
  const rerunsTasks = flags.bool("all-tasks") && Object.values(taskStates ?? {}).some(({ state }) => state === "dead");
  const running = requireRunningTask(context, alloc.value);
  if (!running.ok && !rerunsTasks) return fail(context, "Failed to restart allocation: ", running.failure);
  const body = JSON.stringify({ TaskName: task.value, AllTasks: flags.bool("all-tasks") });
  const restarted = await api.call("allocation.restart", { params: { id }, query: { namespace }, body });
  if (restarted.ok) return 0;
  return fail(context, `Failed to restart ${named === undefined ? "allocation" : "task"}:\n\n`, restarted.failure);
}
