import { type Command, commandFlags, type Context, fail, failUsage, runRemoteCommand } from "#cli/shell";
import { allocationOfJob, existingTask, findAllocation } from "#cli/commands/alloc";

/** This command is not in the folder `job`, because it needs the module `alloc`, which itself imports `job`. */
export const command: Command = {
  path: ["job", "action"],
  aliases: [["action"]],
  summary: "Run a pre-defined command in a task",
  usage: "[options] <action>",
  help: "Runs the command of an action block inside its task. The exit code is that of the command.",
  usesApi: true,
  flags: [
    ...commandFlags,
    { name: "job", type: "text", value: "job", help: "The job that defines the action." },
    { name: "group", type: "text", value: "name", help: "Runs the action in any allocation of this group." },
    { name: "alloc", type: "text", value: "allocation", help: "Runs the action in this allocation." },
    { name: "task", type: "text", value: "name", help: "The task that defines the action, if the group has several." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, api } = context;
  const [action, job, allocId] = [args[0], flags.text("job"), flags.text("alloc")];
  if (action === undefined) return failUsage(context, "An action name is required");
  if (args.length > 1) return failUsage(context, "This command takes one argument: <action>");
  if (job === undefined) return failUsage(context, "A job ID is required");
  if (allocId === undefined && !flags.has("group"))
    return failUsage(context, "A group name is required if no allocation is provided");
  const alloc = await (allocId === undefined ? allocationOfJob(context, job) : findAllocation(context, allocId));
  if (!alloc.ok) return fail(context, "", alloc.failure);
  const task = existingTask(alloc.value, flags.text("task"));
  if (!task.ok) return fail(context, "", task.failure);
  const { id, jobId, namespace } = alloc.value;
  // `-job` may be a prefix of the id. If the allocation belongs to another job, send `-job` as it is, so that the
  // server refuses the request.
  const params = { id: jobId.startsWith(job) ? jobId : job };
  const query = { namespace, action, task: task.value, allocID: id };
  return runRemoteCommand(context, (tty) => api.pathOf("job.action", { params, query: { ...query, tty } }));
}
