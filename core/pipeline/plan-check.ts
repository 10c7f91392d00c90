import { codeOf, deviceInstanceName, type Node, nodeEligibilities, nodeStatuses } from "#core/model";
import {
  csiShortage,
  type Decision,
  exceededQuota,
  type GroupPlacements,
  type PlannedPlacement,
  VolumeNeeds,
  withoutPauses,
} from "#core/scheduler";
import { type Store, type Usage, UsageChanges } from "#core/store";

export interface PlanVerdict {
  /** The placements that fit on their nodes as the nodes are now. */
  readonly accepted: readonly GroupPlacements[];
  /** The resources of the accepted placements. They must be counted as used until the plan is applied. */
  readonly taken: readonly { readonly node: number; readonly usage: Usage }[];
  /** The reason for refusing the placements on a node, by the slot of the node. */
  readonly refused: ReadonlyMap<number, string>;
  /** The name of the quota that the plan would exceed. No part of such a plan may be written, not even its stops. */
  readonly exceededQuota?: string;
}

const READY = codeOf(nodeStatuses, "ready");
const ELIGIBLE = codeOf(nodeEligibilities, "eligible");
const CHANGES_PER_STEP = 200;

type Plan = Pick<Decision, "job" | "placed" | "stopped"> & Partial<Pick<Decision, "moved">>;

/** All stops and placements of a plan on some of its nodes. */
interface PlanPart {
  readonly stopped: number[];
  readonly placements: PlannedPlacement[];
}

/**
 * Checks every node on which a plan places allocations, as the node is now. The node must be ready and eligible, and
 * have room for the allocations that stay, those in plans that are still being written to the log, and the new ones. If
 * a node fails the check, all its placements are refused, and the rest of the plan is accepted. The cost depends on the
 * size of the plan, not on the number of allocations on the nodes.
 */
export function checkPlan(store: Store, plan: Plan, inFlight?: UsageChanges): PlanVerdict {
  return withoutPauses(checkPlanInSteps(store, plan, inFlight));
}

/**
 * Does the same as `checkPlan` in short steps. The state may safely change between steps, because each node is checked
 * entirely within one step. If a node loses room after its step, the result is the same as if it had lost the room just
 * after the plan was written. However, no other plan may be accepted in the meantime.
 */
export function* checkPlanInSteps(
  store: Store,
  { job, placed, stopped, moved = [] }: Plan,
  inFlight?: UsageChanges,
): Generator<undefined, PlanVerdict, undefined> {
  const placements: PlannedPlacement[] = [];
  for (const group of placed) for (const placement of group.placements) placements.push(placement);
  const refused = new Map(nodesWithoutVolumes(store, job, placed));
  for (const part of partsOf(store, placements, stopped)) {
    yield;
    checkPart(store, part, new UsageChanges(store.nodes, inFlight), refused);
  }
  yield;
  const quota = exceededQuota(store, { job, placed, stopped, moved }, inFlight);
  if (quota !== undefined) return { accepted: [], taken: [], refused, exceededQuota: quota };
  if (refused.size === 0) return { accepted: placed, taken: placements, refused };
  const accepted = placed.map((group) => ({
    ...group,
    placements: group.placements.filter(({ node }) => !refused.has(node)),
  }));
  return { accepted, taken: accepted.flatMap((group) => group.placements), refused };
}

/** Finds the nodes on which a volume was deleted or changed while the plan was being made. */
function nodesWithoutVolumes(
  store: Store,
  job: Decision["job"],
  placed: Decision["placed"],
): [node: number, reason: string][] {
  if (!job) return [];
  return placed.flatMap(({ group, placements }) =>
    placements.flatMap(({ node, nameIndex, usage }): [number, string][] => {
      const row = usage.volumes && store.nodes.at(node);
      const reason = row && new VolumeNeeds(store, job, group, nameIndex).refuse(row);
      return reason === undefined ? [] : [[node, reason]];
    }),
  );
}

/** Divides a plan into parts of about `CHANGES_PER_STEP` changes. All changes to one node are in the same part. */
function partsOf(
  { allocations }: Store,
  placements: readonly PlannedPlacement[],
  stopped: Plan["stopped"],
): PlanPart[] {
  if (placements.length === 0) return [];
  // The use of a CSI volume on one node affects all other nodes, so such a plan cannot be divided.
  const isWhole = placements.some(({ usage }) => usage.volumes?.some(({ csi }) => csi));
  const length = isWhole ? 1 : Math.ceil((placements.length + stopped.length) / CHANGES_PER_STEP);
  const parts = Array.from({ length }, (): PlanPart => ({ stopped: [], placements: [] }));
  for (const placement of placements) parts[placement.node % length]?.placements.push(placement);
  for (const { slot } of stopped) parts[allocations.columns.node.get(slot) % length]?.stopped.push(slot);
  return parts;
}

function checkPart(store: Store, part: PlanPart, changes: UsageChanges, refused: Map<number, string>): void {
  const { allocations } = store;
  const free = (slot: number): void => {
    if (allocations.isLiveAt(slot)) changes.free(allocations.columns.node.get(slot), allocations.usageAt(slot));
  };
  part.stopped.forEach(free);
  for (const { node, usage, preempted } of part.placements) {
    if (refused.has(node)) continue;
    preempted?.forEach(free);
    const reason = refuse(store, changes, node, usage);
    if (reason === undefined) changes.take(node, usage);
    else refused.set(node, reason);
  }
}

function refuse(store: Store, changes: UsageChanges, node: number, usage: Usage): string | undefined {
  const { columns } = store.nodes;
  const row = store.nodes.at(node);
  if (row === undefined) return "node does not exist";
  if (columns.status.get(node) !== READY) return "node is not ready";
  if (columns.eligibility.get(node) !== ELIGIBLE) return "node is not eligible";
  const dimension = csiShortage(store, changes, node, usage) ?? changes.lacks(node, usage);
  if (dimension !== undefined) return dimension;
  const port = usage.ports.find((each) => changes.isPortTaken(node, each));
  if (port) return `network: port ${port.value} is taken`;
  const core = usage.cores?.find((each) => changes.isCoreTaken(node, each));
  if (core !== undefined) return `core ${core} is taken`;
  const taken = usage.devices?.find((each) => changes.isDeviceTaken(node, each));
  return taken === undefined ? usage.devices && refuseUnhealthy(row, usage.devices) : `device ${taken} is taken`;
}

/** Finds an instance that has failed or disappeared while the plan was being made. */
function refuseUnhealthy({ nodeResources }: Node, instances: readonly string[]): string | undefined {
  const unconfirmed = new Set(instances);
  for (const model of nodeResources?.devices ?? [])
    for (const { id, healthy } of model.instances ?? []) if (healthy) unconfirmed.delete(deviceInstanceName(model, id));
  const [first] = unconfirmed;
  return first && `device ${first} is not healthy`;
}
