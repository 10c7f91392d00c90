/** The checks that refuse an otherwise valid job, with their error messages. */
import { err, type Result } from "#core/base";
import { isParameterized, type Job, type JobPlanResponse } from "#core/model";
import { ENDED_ALLOCATIONS_REASON } from "#core/store";

/**
 * Refuses `scaling` in a system job. This is not part of `validateJob`, because Nomad's validation accepts such a job
 * and only its registration fails.
 */
export function refuseSystemScaling({ type, taskGroups }: Job): Result<never> | undefined {
  if (type !== "system" || !taskGroups?.some((group) => group.scaling !== null)) return undefined;
  return err("bad_request", "Task groups with job type system do not support scaling blocks");
}

export function refuseKindChange(existing: Job | undefined, job: Job): Result<never> | undefined {
  if (!existing) return undefined;
  if (existing.type !== job.type)
    return err(
      "invalid",
      `cannot update job from type ${JSON.stringify(existing.type)} to ${JSON.stringify(job.type)}`,
      { field: "Job.Type" },
    );
  const kinds = [
    ["periodic", existing.periodic !== null, job.periodic !== null],
    ["parameterized", existing.parameterizedJob !== null, job.parameterizedJob !== null],
  ] as const;
  for (const [word, was, is] of kinds) {
    if (was && !is) return err("invalid", `cannot update ${word} job to being non-${word}`);
    if (!was && is) return err("invalid", `cannot update non-${word} job to being ${word}`);
  }
  return undefined;
}

/** Refuses a job whose dry run has exhausted the quota of its namespace. */
export function refuseOverQuota({ failedTgAllocs }: JobPlanResponse): Result<never> | undefined {
  const reasons = Object.values(failedTgAllocs ?? {})
    .flatMap(({ quotaExhausted }) => quotaExhausted ?? [])
    .filter((reason) => reason !== ENDED_ALLOCATIONS_REASON);
  if (reasons.length === 0) return undefined;
  return err("bad_request", `the job does not fit into the quota of its namespace: ${reasons.join(", ")}`, {
    hint: "`drover quota status` shows the limits and their usage",
  });
}

/** Formats a size as Nomad does, in powers of a thousand: `1.5 kB`. */
export function humanBytes(bytes: number): string {
  const units = ["B", "kB", "MB", "GB"];
  const power = bytes < 1000 ? 0 : Math.min(units.length - 1, Math.floor(Math.log10(bytes) / 3));
  const amount = bytes / 1000 ** power;
  return power === 0
    ? `${bytes} B`
    : `${amount < 10 ? (Math.floor(amount * 10 + 0.5) / 10).toFixed(1) : Math.round(amount)} ${units[power]}`;
}

export function refuseEvaluation(job: Job): Result<never> | undefined {
  if (job.periodic) return err("invalid", "can't evaluate periodic job");
  return isParameterized(job) ? err("invalid", "can't evaluate parameterized job") : undefined;
}
