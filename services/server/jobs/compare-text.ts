import { ok, type Result } from "#core/base";
import { jobDiff } from "#core/diff";
import { Job, JobDiff, type PlanAnnotations } from "#core/model";
import { decodeBinary, encodeJsonList } from "#core/wire";

/** Pairs of job versions to compare. A pair without an old version represents a new job. */
export interface CompareRequest {
  /** The distinct versions that occur in the pairs, in binary form. */
  readonly jobs: readonly Uint8Array[];
  /** The positions of both versions in `jobs`. */
  readonly pairs: readonly (readonly [old: number | undefined, current: number])[];
  readonly annotations: PlanAnnotations | null;
}

/** Returns the differences of each pair as a JSON list. */
export function compareText({ jobs, pairs, annotations }: CompareRequest): Result<string> {
  const decoded: Job[] = [];
  for (const bytes of jobs) {
    const job = decodeBinary(Job, bytes);
    if (!job.ok) return job;
    decoded.push(job.value);
  }
  const at = (position: number | undefined): Job | null =>
    position === undefined ? null : (decoded[position] ?? null);
  return ok(
    differencesOf(
      pairs.map(([old, current]) => [at(old), at(current)] as const),
      annotations,
    ),
  );
}

export function differencesOf(
  pairs: readonly (readonly [old: Job | null, current: Job | null])[],
  annotations: PlanAnnotations | null,
): string {
  const diffs = pairs.map(([old, current]) => jobDiff(old, current, annotations));
  return encodeJsonList(JobDiff, diffs);
}
