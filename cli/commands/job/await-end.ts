import { AllocListStub, hasFinishedWork, Job, MAX_RUN_EXCEEDED } from "#core/model";
import { idShower, timestamp } from "#cli/render";
import { type Context, fail, hint, untilAnswered } from "#cli/shell";
import { explainFailure } from "./failed-allocation.ts";

const POLL_MS = 1000;

/**
 * Waits until a batch job has ended, including all attempts to reschedule it. The exit code is 0 if all its work is
 * done.
 */
export async function awaitEnd(context: Context, id: string, namespace: string): Promise<number> {
  const { api, io, signal } = context;
  const request = { params: { id }, query: { namespace } };
  io.out(`==> ${timestamp(context.nowMs())}: Waiting for the end of job ${JSON.stringify(id)}\n`);
  for (; !signal.aborted; await context.sleep(POLL_MS)) {
    const job = await untilAnswered(context, () => api.read("job.read", Job, request));
    if (!job.ok) return fail(context, "Error querying job: ", job.failure);
    if (job.value.status !== "dead") continue;
    const allocations = await untilAnswered(context, () => api.list("job.allocations", AllocListStub, request));
    if (!allocations.ok) return fail(context, "Error querying allocations: ", allocations.failure);
    return report(context, job.value, allocations.value);
  }
  hint(context, `the job continues; \`drover job status ${id}\` shows how it goes`);
  return 1;
}

function report(context: Context, job: Job, allocations: readonly AllocListStub[]): number {
  const undone = undoneAmong(job, allocations);
  const failed = undone.find(({ clientStatus }) => clientStatus === "failed" || clientStatus === "lost");
  const problem = failed && !job.stop ? "has failed" : problemOf(job, allocations, undone.length > 0);
  context.io.out(`==> ${timestamp(context.nowMs())}: Job ${JSON.stringify(job.id)} ${problem ?? "is complete"}\n`);
  const explained = failed && explainFailure(failed, context.program, idShower(context.flags.bool("verbose")));
  if (explained) context.io.out(`    ${explained.reason}\n`);
  if (explained?.hint !== undefined) hint(context, explained.hint);
  return problem === undefined ? 0 : 1;
}

function problemOf({ stop, type }: Job, allocations: readonly AllocListStub[], isUndone: boolean): string | undefined {
  if (stop) return "was stopped";
  if (allocations.some((each) => each.nextAllocation === "" && each.clientDescription === MAX_RUN_EXCEEDED))
    return "has exceeded its max_run_duration";
  if (isUndone) return "was interrupted before it had finished";
  return type === "sysbatch" && allocations.length === 0 ? "has not run on any node" : undefined;
}

/** Returns the last attempts at work that no allocation has done. A sysbatch job has its work to do on every node. */
function undoneAmong(job: Job, allocations: readonly AllocListStub[]): AllocListStub[] {
  const workOf = ({ name, nodeId }: AllocListStub): string => (job.type === "sysbatch" ? `${name} ${nodeId}` : name);
  const done = new Set(allocations.filter((each) => isDone(job, each)).map(workOf));
  return allocations.filter((each) => each.nextAllocation === "" && !done.has(workOf(each)));
}

/** A stopped allocation is judged by its tasks: it may be `complete` in the middle of its work, or `lost` after it. */
function isDone(job: Job, { clientStatus, desiredStatus, taskGroup, taskStates }: AllocListStub): boolean {
  if (desiredStatus === "run") return clientStatus === "complete";
  const group = job.taskGroups?.find(({ name }) => name === taskGroup);
  return group !== undefined && hasFinishedWork({ job, group }, taskStates);
}
