import { type Command, commandFlags, type Context, fail, failUsage, runRemoteCommand } from "#cli/shell";
import { byJobFlags, chooseAllocation, existingTask, missingArgument } from "./find.ts";

export const command: Command = {
  path: ["alloc", "exec"],
  aliases: [["exec"]],
  passesArgumentsOn: true,
  summary: "Execute commands in task",
  usage: "[options] <allocation> <command>",
  help: "Runs a command inside a task, with the environment and the user of that task. The exit code is that of the command.",
  usesApi: true,
  flags: [
    ...commandFlags,
    ...byJobFlags,
    { name: "task", type: "text", value: "name", help: "The task, if the allocation has several." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const [wanted, ...words] = context.args;
  if (wanted === undefined) return failUsage(context, missingArgument(context));
  if (words[0] === "--") words.shift();
  else if (words[0]?.startsWith("-")) return failUsage(context, `Expected a command, but found the option ${words[0]}`);
  if (words.length === 0) return failUsage(context, "A command is required");
  const alloc = await chooseAllocation(context, wanted);
  if (!alloc.ok) return fail(context, "", alloc.failure);
  const task = existingTask(alloc.value, context.flags.text("task"));
  if (!task.ok) return fail(context, "", task.failure);
  const { id, namespace } = alloc.value;
  const query = { namespace, task: task.value, command: JSON.stringify(words) };
  return runRemoteCommand(context, (tty) =>
    context.api.pathOf("allocation.exec", { params: { id }, query: { ...query, tty } }),
  );
}
