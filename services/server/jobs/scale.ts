import { err, ok, type Result, uuidFrom } from "#core/base";
import { checkScale, type JobScale } from "#core/fsm";
import { isParent, newEvaluation } from "#core/model";
import type { StatePorts } from "./launch.ts";

export type Scaling = Omit<JobScale, "evaluation" | "trackedVersions">;

/** The result of a write that may have created an evaluation. */
export interface Registered {
  readonly evalId: string;
  readonly index: number;
  readonly evalCreateIndex: number;
  readonly jobModifyIndex: number;
  readonly warnings: readonly string[];
  /** The ID of the rollout, if the write affects several regions. */
  readonly rolloutId?: string;
}

/** Changes the count of a group and lets the scheduler act on it. Without a count, it only records an event. */
export async function scale(
  ports: StatePorts,
  scaling: Scaling,
  trackedVersions: number,
  countMax: number,
): Promise<Result<Registered>> {
  const checked = checkScale(ports.store(), scaling);
  if (!checked.ok) return checked;
  const { job, group } = checked.value;
  const { count } = scaling;
  const total = (job.taskGroups ?? []).reduce((sum, each) => sum + each.count, 0) - group.count + (count ?? 0);
  // Only an increase is refused, so that a job that was registered under a higher limit can always shrink.
  if (count !== null && count > group.count && total > countMax)
    return err("bad_request", `total count was greater than configured job_max_count: ${total} > ${countMax}`, {
      field: "Count",
    });
  const origin = { id: uuidFrom(ports.random), nowMs: ports.clock.nowMs() };
  const evaluation = count === null || isParent(job) ? null : newEvaluation(job, "job-scaling", origin);
  const written = await ports.propose({ name: "jobScale", payload: { ...scaling, evaluation, trackedVersions } });
  if (!written.ok) return written;
  const { index, outcome } = written.value;
  return ok({
    evalId: evaluation?.id ?? "",
    index,
    evalCreateIndex: evaluation ? index : 0,
    jobModifyIndex: outcome.jobModifyIndex ?? index,
    warnings: [],
  });
}
