/** Fills in the defaults of `restart`, `reschedule`, `migrate` and `update`. They depend on the type of the job. */
import type {
  JobDraft,
  MigrateStrategyDraft,
  ReschedulePolicyDraft,
  RestartPolicyDraft,
  UpdateStrategyDraft,
} from "#core/model";

export const SECOND_NS = 1_000_000_000;
export const MINUTE_NS = 60 * SECOND_NS;
export const HOUR_NS = 60 * MINUTE_NS;
export const KILL_TIMEOUT_DEFAULT_NS = 5 * SECOND_NS;

/** Takes each field from the first layer that sets it. */
export function overlay<T extends object>(...layers: readonly (T | null | undefined)[]): T {
  const result: Record<string, unknown> = {};
  for (const layer of layers)
    for (const [name, value] of Object.entries(layer ?? {}))
      if (result[name] === undefined || result[name] === null) result[name] = value;
  return result as T;
}

export function defaultRestart(type: string): RestartPolicyDraft {
  const common = { delayNs: 15 * SECOND_NS, mode: "fail", renderTemplates: false };
  return type !== "service" && type !== "system"
    ? { ...common, attempts: 3, intervalNs: 24 * HOUR_NS }
    : { ...common, attempts: 2, intervalNs: 30 * MINUTE_NS };
}

/** Returns undefined if jobs of this type are not rescheduled. */
export function defaultReschedule(type: string): ReschedulePolicyDraft | undefined {
  switch (type) {
    case "service":
      return {
        attempts: 0,
        intervalNs: 0,
        delayNs: 30 * SECOND_NS,
        delayFunction: "exponential",
        maxDelayNs: HOUR_NS,
        unlimited: true,
      };
    case "batch":
      return {
        attempts: 1,
        intervalNs: 24 * HOUR_NS,
        delayNs: 5 * SECOND_NS,
        delayFunction: "constant",
        maxDelayNs: 0,
        unlimited: false,
      };
    case "system":
    case "sysbatch":
      return undefined;
    default:
      return emptyReschedule;
  }
}

const emptyReschedule: ReschedulePolicyDraft = {
  attempts: 0,
  intervalNs: 0,
  delayNs: 0,
  delayFunction: "",
  maxDelayNs: 0,
  unlimited: false,
};

/** Combines the policies. Values of the group win over those of the job, and those win over the defaults. */
export function canonicalReschedule(
  type: string,
  group: ReschedulePolicyDraft | null,
  job: ReschedulePolicyDraft | null,
): ReschedulePolicyDraft | null {
  const fallback = defaultReschedule(type);
  if (group === null && job === null) return fallback ?? null;
  return overlay(group, job, fallback ?? emptyReschedule);
}

export const defaultMigrate: MigrateStrategyDraft = {
  maxParallel: 1,
  healthCheck: "checks",
  minHealthyTimeNs: 10 * SECOND_NS,
  healthyDeadlineNs: 5 * MINUTE_NS,
};

export const defaultUpdate: UpdateStrategyDraft = {
  staggerNs: 30 * SECOND_NS,
  maxParallel: 1,
  healthCheck: "checks",
  minHealthyTimeNs: 10 * SECOND_NS,
  healthyDeadlineNs: 5 * MINUTE_NS,
  progressDeadlineNs: 10 * MINUTE_NS,
  autoRevert: false,
  autoPromote: false,
  canary: 0,
  progressive: null,
};

/**
 * Fills in the defaults of the job's `update` block. If the block is missing, only service and system jobs get one. A
 * block in which every value is zero counts as missing, because the API returns a missing block in that form, and a
 * client may submit that job again.
 */
export function canonicalJobUpdate(type: string, update: JobDraft["update"]): UpdateStrategyDraft | null {
  const isMissing = update === null || isZero(update);
  if (isMissing && type !== "service" && type !== "system") return null;
  return overlay(update, defaultUpdate);
}

/** Whether every field is present and has its zero value. */
function isZero({ progressive, ...update }: UpdateStrategyDraft): boolean {
  return !progressive && Object.values(update).every((value) => value === 0 || value === false || value === "");
}
