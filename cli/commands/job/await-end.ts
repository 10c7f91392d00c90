import { AllocListStub, Job, MAX_RUN_EXCEEDED } from "#core/model";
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

function report(context: Context, { id, stop }: Job, allocations: readonly AllocListStub[]): number {
  const failed = allocations.find((each) => each.nextAllocation === "" && each.clientStatus !== "complete");
  const isCutShort = allocations.some(
    (each) => each.nextAllocation === "" && each.clientDescription === MAX_RUN_EXCEEDED,
  );
  const end = isCutShort ? "has exceeded its max_run_duration" : "is complete";
  const outcome = stop ? "was stopped" : failed ? "has failed" : end;
  context.io.out(`==> ${timestamp(context.nowMs())}: Job ${JSON.stringify(id)} ${outcome}\n`);
  const explained = failed && explainFailure(failed, context.program, idShower(context.flags.bool("verbose")));
  if (explained) context.io.out(`    ${explained.reason}\n`);
  if (explained?.hint !== undefined) hint(context, explained.hint);
  return stop || failed || isCutShort ? 1 : 0;
}
