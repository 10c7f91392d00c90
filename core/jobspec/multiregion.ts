/** Derives the job of each region from a job with a `multiregion` block, and checks that block. */
import { ownMember } from "#core/base";
import { failureModes, type Job, JOB_REGIONS_MAX, type JobDraft, type SharedValues } from "#core/model";
import { failed, type Problems, quoted, repeated, when } from "./problems.ts";

/** Applies the values of a region's block to a job. Regions that are not listed get the job as it is. */
export function regionalDraft(draft: JobDraft, region: string): JobDraft {
  if (draft.multiregion === null) return { ...draft, region };
  const own = draft.multiregion.regions?.find(({ name }) => name === region);
  if (!own) return { ...draft, region: "global" };
  const groups = draft.taskGroups?.map((group) => (group.count === 0 ? { ...group, count: own.count ?? 1 } : group));
  return {
    ...draft,
    region: "global",
    datacenters: own.datacenters?.length ? own.datacenters : draft.datacenters,
    nodePool: own.nodePool || draft.nodePool,
    meta: { ...draft.meta, ...own.meta },
    taskGroups: groups ?? null,
  };
}

/** Returns the values of a job that `regionalDraft` may replace. */
export function sharedValuesOf({
  multiregion,
  taskGroups,
  datacenters,
  nodePool,
  meta,
}: JobDraft): SharedValues | null {
  if (multiregion === null) return null;
  const counts = (taskGroups ?? []).map(
    ({ name, count, scaling }) => [name ?? "", count ?? scaling?.min ?? 1] as const,
  );
  return { counts: Object.fromEntries(counts), datacenters, nodePool: nodePool ?? "", meta };
}

/**
 * Reverses `regionalDraft` for a copy of a stored job, which is what `job start` and `job revert` submit. Otherwise,
 * all regions would get the values of the region from which the copy was read. Values that were edited stay as they
 * are.
 */
export function sharedDraft(copy: JobDraft, stored: Job): JobDraft {
  const shared = stored.sharedValues;
  if (!shared) return copy;
  const storedCounts = new Map((stored.taskGroups ?? []).map(({ name, count }) => [name, count]));
  const groups = copy.taskGroups?.map((group) => {
    const name = group.name ?? "";
    const count = group.count === storedCounts.get(name) ? ownMember(shared.counts ?? {}, name) : undefined;
    return { ...group, count: count ?? group.count };
  });
  const meta = Object.entries(copy.meta ?? {}).flatMap(([key, value]) => {
    const original = value === ownMember(stored.meta ?? {}, key) ? ownMember(shared.meta ?? {}, key) : value;
    return original === undefined ? [] : [[key, original] as const];
  });
  return {
    ...copy,
    datacenters: String(copy.datacenters) === String(stored.datacenters) ? shared.datacenters : copy.datacenters,
    nodePool: copy.nodePool === stored.nodePool ? shared.nodePool : copy.nodePool,
    meta: meta.length === 0 ? null : Object.fromEntries(meta),
    taskGroups: groups ?? null,
  };
}

export function multiregionProblems({ multiregion }: Pick<JobDraft, "multiregion">): Problems {
  if (multiregion === null) return [];
  const regions = multiregion.regions ?? [];
  const names = regions.map(({ name }) => name);
  const onFailure = multiregion.strategy?.onFailure ?? "";
  return failed("Multiregion", [
    ...when(
      [regions.length === 0, "At least one region block is required"],
      [regions.length > JOB_REGIONS_MAX, `A job may have at most ${JOB_REGIONS_MAX} regions, not ${regions.length}`],
      [names.includes(""), "Every region needs a name"],
      [regions.some(({ count }) => (count ?? 0) < 0), "The count of a region cannot be negative"],
      [(multiregion.strategy?.maxParallel ?? 0) < 0, "max_parallel cannot be negative"],
      [
        !failureModes.some((mode) => mode === onFailure),
        `on_failure must be "fail_all" or "fail_local", not ${quoted(onFailure)}`,
      ],
    ),
    ...repeated(names).map((name) => `Region ${quoted(name)} is listed more than once`),
  ]);
}

/**
 * Warns if the `count` of a region has no effect, because no group has `count = 0`. It needs the job as written, before
 * `regionalDraft`.
 */
export function multiregionWarnings({ multiregion, taskGroups }: JobDraft): Problems {
  const counts = (taskGroups ?? []).map(({ count, scaling }) => count ?? scaling?.min ?? 1);
  if (counts.includes(0)) return [];
  return (multiregion?.regions ?? [])
    .filter(({ count }) => count && !counts.includes(count))
    .map(({ name }) => `The count of region ${quoted(name)} has no effect, because no group has count = 0`);
}

/**
 * Returns how the regions of a job take turns. By default, a job that moves its traffic in steps deploys one region at
 * a time. It never goes on to further regions after a failure.
 */
export function regionStrategyOf(draft: JobDraft): { readonly maxParallel: number; readonly onFailure: string } {
  const { strategy } = draft.multiregion ?? {};
  const [maxParallel, onFailure] = [strategy?.maxParallel ?? 0, strategy?.onFailure ?? ""];
  if (![draft, ...(draft.taskGroups ?? [])].some(({ update }) => update?.progressive))
    return { maxParallel, onFailure };
  return { maxParallel: maxParallel || 1, onFailure: onFailure === "fail_local" ? "" : onFailure };
}
