/** Declares the record of how far a periodic job's schedule has been processed, and finds the next launch. */
import { instantMs, int, text, struct, type DraftFields, type InferFields, type Struct } from "#core/schema";
import { nextLaunchMs, parseCron } from "#core/values";
import type { Job, PeriodicConfig } from "./job.ts";

const periodicLaunchFields = {
  namespace: text(1),
  jobId: text(2),
  /** Every launch up to this time has happened or was skipped. The next one is the first launch after it. */
  decidedUntilMs: instantMs(3),
  createIndex: int(4),
  modifyIndex: int(5),
};
export interface PeriodicLaunch extends InferFields<typeof periodicLaunchFields> {}
export const PeriodicLaunch: Struct<PeriodicLaunch, DraftFields<typeof periodicLaunchFields>> = struct(
  "PeriodicLaunch",
  periodicLaunchFields,
);

/** Returns the first time after `afterMs` at which a periodic job is due, or undefined if there is none. */
export function nextPeriodicLaunchMs(periodic: PeriodicConfig | null, afterMs: number): number | undefined {
  if (!periodic?.enabled) return undefined;
  const specs = [periodic.spec, ...(periodic.specs ?? [])].filter((spec) => spec !== "");
  const expressions = specs.flatMap((spec) => {
    const parsed = parseCron(spec);
    return parsed.ok ? [parsed.value] : [];
  });
  return nextLaunchMs(expressions, periodic.timeZone || "UTC", afterMs);
}

/** Says whether a job runs only when somebody dispatches it. A dispatched job itself runs at once. */
export function isParameterized({ parameterizedJob, dispatched }: Job): boolean {
  return parameterizedJob !== null && !dispatched;
}

/** Says whether a job does not run itself, but creates child jobs that do. */
export function isParent(job: Job): boolean {
  return job.periodic !== null || isParameterized(job);
}

/** Says whether a job's periodic schedule is active. It is not if the job is stopped or must be dispatched first. */
export function isScheduled(job: Job): boolean {
  return job.periodic?.enabled === true && !job.stop && !isParameterized(job);
}
