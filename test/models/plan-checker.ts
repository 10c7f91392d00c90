import { isSystemJob, type Job, type Node, type TaskGroup } from "#core/model";
import type { Decision, PlannedPlacement } from "#core/scheduler";
import { hasFinishedBeforeStop, type Store, type Usage } from "#core/store";

export class PlanFault extends Error {}

/** Returns the decision, or throws if it breaks a rule. Every test region passes its plans through here. */
export function soundPlan(store: Store, decision: Decision): Decision {
  const faults = planFaults(store, decision);
  if (faults.length > 0) throw new PlanFault(`the plan for ${decision.job?.id} is wrong: ${faults.join("; ")}`);
  return decision;
}

/**
 * Checks a plan against the rules that every plan must obey, and returns the violations. The checker adds up the
 * allocations itself, so that it does not inherit a mistake in the scheduler's totals.
 */
export function planFaults(store: Store, decision: Decision): string[] {
  const { job } = decision;
  const after = new Aftermath(store, decision);
  const faults: string[] = [];
  for (const node of after.coming.keys()) faults.push(...nodeFaults(after, node));
  if (!job || job.stop) return faults;
  for (const group of job.taskGroups ?? []) {
    if (isSystemJob(job)) faults.push(...systemFaults(after, job, group));
    else faults.push(...countFaults(after, job, group), ...spreadFaults(after, job, group));
  }
  return faults;
}

/** The region as it would be after a plan. */
class Aftermath {
  readonly store: Store;
  readonly decision: Decision;
  /** The resources of the new allocations, by node. */
  readonly coming = new Map<number, Usage[]>();
  readonly #leaving: Set<number>;

  constructor(store: Store, decision: Decision) {
    this.store = store;
    this.decision = decision;
    this.#leaving = new Set(decision.stopped.map(({ slot }) => slot));
    for (const { node, usage, preempted } of decision.placed.flatMap(({ placements }) => placements)) {
      if (!this.coming.get(node)?.push(usage)) this.coming.set(node, [usage]);
      for (const slot of preempted ?? []) this.#leaving.add(slot);
    }
  }

  usagesOn(node: number): Usage[] {
    const { allocations } = this.store;
    const staying = allocations.ofNode(node).filter((slot) => allocations.isLiveAt(slot) && !this.#leaving.has(slot));
    return [...staying.map((slot) => allocations.usageAt(slot)), ...(this.coming.get(node) ?? [])];
  }

  /** Returns the allocations of a group that are still wanted, including those that have ended. */
  staying({ namespace, id }: Job, { name }: TaskGroup): number[] {
    const { allocations } = this.store;
    return allocations.ofJob(namespace, id).filter((slot) => allocations.groupAt(slot) === name && this.stays(slot));
  }

  stays(slot: number): boolean {
    return this.store.allocations.desiredAt(slot) === "run" && !this.#leaving.has(slot);
  }

  placements({ name }: TaskGroup): PlannedPlacement[] {
    return this.decision.placed.filter(({ group }) => group.name === name).flatMap(({ placements }) => placements);
  }

  /** Returns the node of each allocation of the group that runs after the plan, whether it is old or new. */
  nodesOf(job: Job, group: TaskGroup): number[] {
    const { allocations } = this.store;
    const live = this.staying(job, group).filter((slot) => allocations.isLiveAt(slot));
    return [
      ...live.map((slot) => allocations.columns.node.get(slot)),
      ...this.placements(group).map(({ node }) => node),
    ];
  }
}

function nodeFaults(after: Aftermath, slot: number): string[] {
  const node = after.store.nodes.at(slot);
  if (!node) return [`node ${slot} does not exist`];
  const usages = after.usagesOn(slot);
  const faults = shortages(node, usages).map((resource) => `${node.name} has too little ${resource}`);
  if (!isOpen(node)) faults.push(`${node.name} is not eligible`);
  if (hasPortTwice(usages)) faults.push(`a port of ${node.name} is used twice`);
  const cores = usages.flatMap((usage) => usage.cores ?? []);
  if (hasDoubles(cores)) faults.push(`a core of ${node.name} is used twice`);
  if (cores.some((core) => !node.nodeResources?.cpu.reservableCpuCores?.includes(core)))
    faults.push(`${node.name} lacks a core that is used`);
  if (hasDoubles(usages.flatMap((usage) => usage.devices ?? []))) faults.push(`a device of ${node.name} is used twice`);
  return faults;
}

/** A port with `ignore_collision` may occur any number of times, but only beside a static port of the host's network. */
function hasPortTwice(usages: readonly Usage[]): boolean {
  const ports = usages.flatMap((usage) =>
    usage.ports.map(({ hostIp, value, use }) => ({ key: `${hostIp}:${value}`, use })),
  );
  const shared = new Set(ports.filter(({ use }) => use === "sharing").map(({ key }) => key));
  const others = ports.filter(({ use }) => use !== "sharing");
  return hasDoubles(others.map(({ key }) => key)) || others.some(({ key, use }) => use !== "static" && shared.has(key));
}

function isOpen({ status, schedulingEligibility }: Node): boolean {
  return status === "ready" && schedulingEligibility === "eligible";
}

function hasDoubles(values: readonly unknown[]): boolean {
  return values.length > 1 && new Set(values).size < values.length;
}

function shortages({ nodeResources: total, reservedResources: reserved }: Node, usages: readonly Usage[]): string[] {
  const exceeds = (read: (usage: Usage) => number, has = 0, kept = 0): boolean =>
    usages.reduce((sum, usage) => sum + read(usage), kept) > has;
  const lacking: string[] = [];
  if (exceeds(({ cpuMhz }) => cpuMhz, total?.cpu.cpuShares, reserved?.cpu.cpuShares)) lacking.push("CPU");
  if (exceeds(({ memoryMib }) => memoryMib, total?.memory.memoryMb, reserved?.memory.memoryMb)) lacking.push("memory");
  if (exceeds(({ diskMib }) => diskMib, total?.disk.diskMb, reserved?.disk.diskMb)) lacking.push("disk");
  return lacking;
}

function systemFaults(after: Aftermath, job: Job, group: TaskGroup): string[] {
  return hasDoubles(after.nodesOf(job, group)) ? [`group ${group.name} runs twice on a node`] : [];
}

/**
 * Checks the number of allocations of a group. At most its count plus its canaries and baseline may run, apart from allocations on
 * unreachable nodes. The group must also reach its count, for which ended allocations and those that wait for room or
 * for a predecessor are included. It may fall short only while its rollout cannot proceed.
 */
function countFaults(after: Aftermath, job: Job, group: TaskGroup): string[] {
  const { store, decision } = after;
  const { allocations } = store;
  const [staying, coming, absent] = [
    after.staying(job, group),
    after.placements(group).length,
    new Set(decision.absent),
  ];
  const isHere = (slot: number): boolean =>
    allocations.isLiveAt(slot) && allocations.clientAt(slot) !== "unknown" && !absent.has(slot);
  const deployment = decision.deployment ?? store.latestDeployment(job.namespace, job.id);
  const state = deployment?.jobVersion === job.version ? deployment.taskGroups?.[group.name] : undefined;
  const canaries = state && !state.promoted ? state.desiredCanaries + state.desiredBaselines : 0;
  const running = staying.filter(isHere).length + coming;
  if (running > group.count + canaries)
    return [`group ${group.name} asks for ${group.count} allocations and runs ${running}`];
  const isHeld = canaries > 0 || (state && deployment?.status !== "running" && deployment?.status !== "successful");
  const withheld = decision.withheld?.filter((each) => each.group === group.name).length ?? 0;
  const finished = allocations
    .ofJob(job.namespace, job.id)
    .filter((slot) => !after.stays(slot) && allocations.groupAt(slot) === group.name)
    .filter((slot) => hasFinishedBeforeStop(store, slot));
  const total = staying.length + finished.length + coming + withheld + (decision.queued.get(group.name) ?? 0);
  return isHeld || total >= group.count
    ? []
    : [`group ${group.name} asks for ${group.count} allocations and gets ${total}`];
}

/** Checks an even spread: no value of the attribute may get two allocations more than a value that still has room. */
function spreadFaults(after: Aftermath, job: Job, group: TaskGroup): string[] {
  const attribute = evenAttribute(job, group);
  if (attribute === undefined || !hasFreeChoice(after.decision)) return [];
  const { nodes } = after.store;
  const placements = after.placements(group);
  const usage = placements[0]?.usage;
  if (!usage || usage.ports.length > 0 || usage.cores || usage.devices || usage.volumes) return [];
  const values = after.nodesOf(job, group).map((slot) => valueOf(nodes.at(slot), attribute));
  const countAt = (slot: number): number => {
    const own = valueOf(nodes.at(slot), attribute);
    return own === undefined ? Number.NaN : values.filter((value) => value === own).length;
  };
  const most = Math.max(...placements.map(({ node }) => countAt(node) || 0));
  for (let slot = 0; slot < nodes.slotEnd; slot++) {
    const node = nodes.at(slot);
    if (!node || !surelySuits(node, job, group)) continue;
    if (countAt(slot) < most - 1 && shortages(node, [...after.usagesOn(slot), usage]).length === 0)
      return [`group ${group.name} is not spread within one, although ${node.name} has room`];
  }
  return [];
}

/**
 * Returns the attribute of an even spread, if that is the group's only placement rule. The model in test/sim/scheduler
 * checks the other cases.
 */
function evenAttribute(job: Job, group: TaskGroup): string | undefined {
  const [spread, ...others] = [...(job.spreads ?? []), ...(group.spreads ?? [])];
  if (!spread || others.length > 0 || spread.spreadTarget?.length) return undefined;
  const hasPlacementRules = [job, group, ...(group.tasks ?? [])].some(
    (each) => each.constraints?.length || each.affinities?.length,
  );
  return hasPlacementRules ? undefined : spread.attribute;
}

/** Whether the nodes were chosen without the influence of an eviction, an earlier failure or an earlier version. */
function hasFreeChoice({ placed, failures }: Decision): boolean {
  const isFree = ({ preempted, placement }: PlannedPlacement): boolean => !preempted && !placement?.rescheduleTracker;
  return failures.size === 0 && placed.every(({ job, placements }) => !job && placements.every(isFree));
}

function surelySuits(node: Node, job: Job, { tasks }: TaskGroup): boolean {
  const isInReach =
    node.nodePool === job.nodePool && ["*", node.datacenter].some((name) => job.datacenters?.includes(name));
  return isInReach && isOpen(node) && (tasks ?? []).every(({ driver }) => node.drivers?.[driver]?.healthy);
}

function valueOf(node: Node | undefined, attribute: string): string | undefined {
  if (attribute === "${node.datacenter}") return node?.datacenter;
  if (attribute === "${node.unique.name}") return node?.name;
  const values = attribute.startsWith("${meta.") ? node?.meta : node?.attributes;
  return values?.[attribute.slice(attribute.indexOf(".") + 1, -1)];
}
