/** A progressive deployment compares its canaries with a baseline: fresh instances of the version that they replace. */
import { type DeploymentState, type Job, progressiveServiceOf, type TaskGroup, trialSizesAt } from "#core/model";
import { groupOf, type Store } from "#core/store";

/** The baseline that a group should run. */
export interface Baseline {
  readonly job: Job;
  readonly count: number;
}

/**
 * Returns the instances with which a progressive deployment begins. `outdated` are the allocations that it replaces.
 * Returns undefined if the group has no `progressive` block, or if the old version is not in the same mesh.
 */
export function firstTrial(
  store: Store,
  group: TaskGroup,
  outdated: readonly number[],
): { readonly canaries: number; readonly baseline: Baseline } | undefined {
  const block = group.update?.progressive;
  const service = block && progressiveServiceOf(group, block.service);
  const job = service && commonestVersion(store, outdated);
  const before = job && groupOf(job, group.name);
  if (!before || progressiveServiceOf(before, service.name)?.provider !== service.provider) return undefined;
  const { desiredCanaries, desiredBaselines } = trialSizesAt(group, block.steps?.[0] ?? 100);
  return { canaries: desiredCanaries, baseline: { job, count: desiredBaselines } };
}

/** Returns the baseline of a running deployment, if it has one. */
export function baselineOf(store: Store, { namespace, id }: Job, state: DeploymentState): Baseline | undefined {
  const job = state.progressive && store.jobVersion(namespace, id, state.progressive.baselineVersion);
  return job ? { job, count: state.desiredBaselines } : undefined;
}

/** Returns the version that most of the allocations run, among those that can still be placed. */
function commonestVersion(store: Store, slots: readonly number[]): Job | undefined {
  const counts = new Map<number, number>();
  let commonest: Job | undefined;
  for (const slot of slots) {
    const { namespace, id, version, createIndex } = store.allocations.jobAt(slot);
    const job = store.jobVersion(namespace, id, version);
    if (job?.createIndex !== createIndex) continue;
    const count = (counts.get(version) ?? 0) + 1;
    counts.set(version, count);
    if (!commonest || count > (counts.get(commonest.version) ?? 0)) commonest = job;
  }
  return commonest;
}
