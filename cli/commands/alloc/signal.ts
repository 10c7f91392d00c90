import { constants } from "node:os";
import { ok, product } from "#core/base";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { chooseAllocation, existingTask, requireRunningTask } from "./find.ts";

export const command: Command = {
  path: ["alloc", "signal"],
  summary: "Signal a running allocation",
  usage: "[options] <allocation> <task>",
  help: "Sends a signal to a task, or to all running tasks of an allocation.",
  usesApi: true,
  flags: [
    { name: "s", type: "text", value: "signal", help: "The signal, such as SIGHUP. Default SIGKILL." },
    { name: "task", type: "text", value: "name", help: "The task that gets the signal." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, api } = context;
  const [wanted, named] = [args[0], flags.text("task") ?? args[1]];
  if (wanted === undefined || args.length > 2)
    return failUsage(context, "This command takes up to two arguments: <alloc-id> <task>");
  const signal = flags.text("s") ?? "SIGKILL";
  // If a node does not know a signal, it sends SIGINT instead, so a misspelled name would stop the task.
  if (context.program !== product.compatibleName && !isSignal(signal))
    return failUsage(context, `${JSON.stringify(signal)} is not the name of a signal, such as SIGHUP`);
  const alloc = await chooseAllocation(context, wanted);
  if (!alloc.ok) return fail(context, "", alloc.failure);
  const task = named === undefined ? ok("") : existingTask(alloc.value, named);
  if (!task.ok) return fail(context, "", task.failure);
  const running = requireRunningTask(context, alloc.value);
  if (!running.ok) return fail(context, "Error signalling allocation: ", running.failure);
  const { id, namespace } = alloc.value;
  const body = JSON.stringify({ Task: task.value, Signal: signal });
  const sent = await api.call("allocation.signal", { params: { id }, query: { namespace }, body });
  return sent.ok ? 0 : fail(context, "Error signalling allocation: ", sent.failure);
}

function isSignal(name: string): boolean {
  return name.toUpperCase().replace(/^(SIG)?/, "SIG") in constants.signals;
}
