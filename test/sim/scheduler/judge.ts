import type { Decision, PlannedPlacement } from "#core/scheduler";
import { areEnough, collide, crowds, fits, fitsApartFromPorts, hasRoom, isOpen, suits } from "./model-fit.ts";
import { type Needs, needsOf } from "./model-needs.ts";
import { Scoring } from "./model-score.ts";
import {
  DYNAMIC_PORTS,
  gpuName,
  isOfGroup,
  isRunning,
  isSystem,
  type ModelAlloc,
  type ModelJob,
  type ModelNode,
  type Region,
} from "./region.ts";

/**
 * The tolerance for scores. The scheduler approximates exponentials with a lookup table, so it may prefer a node whose
 * exact score is lower by up to this much.
 */
const PRECISION = 1e-3;

export class Disagreement extends Error {}

export function demand(isTrue: boolean, otherwise: string): asserts isTrue {
  if (!isTrue) throw new Disagreement(otherwise);
}

export function demandSame(what: string, slots: readonly number[], allocs: readonly ModelAlloc[]): void {
  const expected = allocs.map(({ slot }) => slot);
  if (slots.length === expected.length && expected.every((slot) => slots.includes(slot))) return;
  throw new Disagreement(`the allocations that ${what} are [${slots.join()}], and in the model [${expected.join()}]`);
}

/**
 * Compares a decision with the model, and carries it out in the model's region. The model works out by itself which
 * allocations stop, continue or are missing. Where several nodes, ports or victims would be correct, it checks the
 * scheduler's choice and adopts it.
 */
export class Judge {
  readonly #region: Region;
  readonly #job: ModelJob;
  readonly #decision: Decision;
  readonly #classOf: (node: ModelNode) => string;
  readonly #placed: ModelAlloc[] = [];
  readonly #runningBefore: readonly ModelAlloc[];

  constructor(region: Region, job: ModelJob, decision: Decision, classOf: (node: ModelNode) => string) {
    this.#region = region;
    this.#job = job;
    this.#decision = decision;
    this.#classOf = classOf;
    this.#runningBefore = this.#running;
  }

  /** Returns the new allocations, in the order of the plan. */
  follow(): readonly ModelAlloc[] {
    const all = needsOf(this.#region, this.#job);
    const before = this.#region.allocs.filter(({ job }) => job.id === this.#job.id);
    this.#remove(before.filter((alloc) => isRunning(alloc) && !all.some((needs) => isOfGroup(alloc, needs))));
    demandSame(
      "are updated in place",
      this.#decision.moved,
      all.flatMap(({ inPlace }) => inPlace),
    );
    for (const { job, group, stop, replace, inPlace } of all) {
      this.#remove([...stop, ...replace]);
      for (const alloc of inPlace) Object.assign(alloc, { job, group });
    }
    for (const needs of this.#inOrder(all)) this.#followGroup(needs);
    const stopped = before.filter((alloc) => !this.#region.allocs.includes(alloc));
    demandSame(
      "stop",
      this.#decision.stopped.map(({ slot }) => slot),
      [...stopped, ...this.#loseStopping()],
    );
    return this.#placed;
  }

  /** Returns the allocations that are lost because their node went down after their stop, and notes the new stops. */
  #loseStopping(): ModelAlloc[] {
    const { allocs, stopping } = this.#region;
    const lost = stopping.filter(({ job, node }) => job.id === this.#job.id && !node.isUp);
    const added = this.#runningBefore.filter((alloc) => alloc.node.isUp && !allocs.includes(alloc));
    this.#region.stopping = [...stopping.filter((alloc) => !lost.includes(alloc)), ...added];
    return lost;
  }

  /** Returns the groups in placement order. In an update, the groups with the fewest suitable nodes come first. */
  #inOrder(all: readonly Needs[]): readonly Needs[] {
    if (isSystem(this.#job) || all.every(({ replace }) => replace.length === 0)) return all;
    const choices = (needs: Needs): number =>
      this.#region.nodes.filter((node) => isOpen(needs.job, node) && suits(needs, node)).length;
    return all.toSorted((one, other) => choices(one) - choices(other));
  }

  get #running(): ModelAlloc[] {
    return this.#region.allocs.filter(isRunning);
  }

  #remove(allocs: readonly ModelAlloc[]): void {
    this.#region.allocs = this.#region.allocs.filter((alloc) => !allocs.includes(alloc));
  }

  #followGroup(needs: Needs): void {
    const batches = this.#decision.placed.filter(({ group }) => group.name === needs.group.name);
    const scoring = new Scoring(this.#region, needs, batches.length === 0 ? [] : this.#considered(needs));
    for (const { placements } of batches) for (const placement of placements) this.#place(needs, scoring, placement);
    const queued = this.#decision.queued.get(needs.group.name);
    demand(queued === needs.missing.length, `${queued} allocations wait, and in the model ${needs.missing.length}`);
    if (queued > 0) this.#checkWaiting(needs);
    const unreplaced = needs.replace.filter((alloc) => isRunning(alloc) && missingAt(needs, alloc) !== -1);
    // If old allocations compete for the remaining room, the scheduler may choose among them. Those that it has kept
    // are therefore tried first.
    const isStopped = (alloc: ModelAlloc): number =>
      Number(this.#decision.stopped.some(({ slot }) => slot === alloc.slot));
    for (const alloc of unreplaced.sort((one, other) => isStopped(one) - isStopped(other)))
      if (this.#canStay(alloc)) this.#region.allocs.push(alloc);
  }

  #considered(needs: Needs): ModelNode[] {
    const running = this.#running;
    const runsOn = (node: ModelNode): boolean =>
      running.some((alloc) => alloc.node === node && isOfGroup(alloc, needs));
    return this.#region.nodes.filter((node) => runsOn(node) || fitsApartFromPorts(needs, node, running));
  }

  /**
   * Whether an allocation whose replacement could not be placed keeps running. It does, unless the plan has given its
   * place to another allocation.
   */
  #canStay(alloc: ModelAlloc): boolean {
    if (crowds(alloc, this.#running, this.#runningBefore)) return false;
    const { job, group, node } = alloc;
    const isRival = (other: ModelAlloc): boolean =>
      other.node === node &&
      ((job.rules.distinctHosts && other.job.id === job.id) || (group.rules.distinctHosts && isOfGroup(other, alloc)));
    return (
      hasRoom(alloc, node, this.#running) && !this.#running.some((other) => collide(alloc, other) || isRival(other))
    );
  }

  #place(needs: Needs, scoring: Scoring, placement: PlannedPlacement): void {
    const { job, group } = needs;
    const { nameIndex, usage, preempted } = placement;
    const node = this.#region.nodes[placement.node] as ModelNode;
    const [ports, cores, gpus] = [usage.ports.map(({ value }) => value), usage.cores ?? [], usage.devices ?? []];
    const alloc: ModelAlloc = { slot: -1, job, group, nameIndex, node, ports, cores, gpus, status: "running" };
    demand(missingAt(needs, alloc) !== -1, `${group.name}[${nameIndex}] on ${node.name} is not needed`);
    needs.missing.splice(missingAt(needs, alloc), 1);
    if (preempted?.length) this.#evict(needs, node, preempted);
    demand(fits(needs, node, this.#running), `${group.name} does not fit on ${node.name}`);
    if (!preempted && !isSystem(job)) this.#checkChoice(needs, scoring, node, placement);
    demand(hasWhatItAsksFor(alloc), `${group.name} gets the wrong ports, cores or GPUs on ${node.name}`);
    demand(!this.#running.some((other) => collide(alloc, other)), `a port, core or GPU of ${node.name} is used twice`);
    this.#region.allocs.push(alloc);
    this.#placed.push(alloc);
  }

  #checkChoice(needs: Needs, scoring: Scoring, node: ModelNode, { scores, placement }: PlannedPlacement): void {
    const failedOn = (placement?.rescheduleTracker?.events ?? []).map(({ prevNodeId }) =>
      Number.parseInt(prevNodeId, 16),
    );
    // The model leaves it to the scheduler when to return to a node on which a predecessor has failed.
    if (failedOn.includes(node.number)) return;
    const running = this.#running;
    const possible = this.#region.nodes.filter((each) => !failedOn.includes(each.number) && fits(needs, each, running));
    const competitors = scoring.competitors(possible);
    demand(competitors.includes(node), `${node.name} makes the spread uneven`);
    const own = scoring.mean(node);
    const better = competitors.find((other) => other !== node && scoring.mean(other) > own + PRECISION);
    demand(better === undefined, `${better?.name} has a better score than ${node.name}`);
    const [told, expected] = [scores[0]?.scores ?? [], scoring.scores(node)];
    const isRight = told.every(([name, value]) => Math.abs(value - (expected.get(name) ?? Infinity)) < 1e-9);
    demand(isRight && told.length === expected.size, `the reported scores of ${node.name} are wrong`);
  }

  #evict(needs: Needs, node: ModelNode, slots: readonly number[]): void {
    const choices = isSystem(this.#job) ? [node] : this.#region.nodes;
    demand(!choices.some((each) => fits(needs, each, this.#running)), "allocations are evicted although there is room");
    const victims = this.#running.filter((alloc) => slots.includes(alloc.slot) && this.#mayEvict(alloc));
    demandSame("are evicted", slots, victims);
    this.#remove(victims);
    for (const victim of victims)
      demand(!fits(needs, node, [...this.#running, victim]), `allocation ${victim.slot} is evicted needlessly`);
  }

  #mayEvict({ job }: ModelAlloc): boolean {
    return this.#region.mayEvict && job.id !== this.#job.id && job.priority <= this.#job.priority - 10;
  }

  #checkWaiting(needs: Needs): void {
    const immovable = this.#running.filter((alloc) => !this.#mayEvict(alloc));
    for (const node of this.#region.nodes) {
      if (!needs.missing.some((each) => (each.node ?? node) === node)) continue;
      demand(!fits(needs, node, immovable), `${needs.group.name} waits although ${node.name} could take it`);
      const isIgnored = this.#decision.classEligibility.get(this.#classOf(node)) === false;
      demand(
        !(isIgnored && isOpen(needs.job, node) && suits(needs, node)),
        `room on ${node.name} would not wake the job`,
      );
    }
  }
}

function missingAt({ missing }: Needs, { nameIndex, node }: ModelAlloc): number {
  return missing.findIndex((each) => each.nameIndex === nameIndex && (each.node ?? node) === node);
}

function hasWhatItAsksFor({ group: { task }, node, ports, cores, gpus }: ModelAlloc): boolean {
  const healthy = node.gpus.filter((gpu) => gpu.isHealthy && gpus.includes(gpuName(gpu)));
  if (gpus.length !== task.gpus || !areEnough(healthy, task)) return false;
  const dynamic = DYNAMIC_PORTS.filter(
    (port) => ports.includes(port) && port !== task.staticPort && port !== node.reservedPort,
  );
  const hasStatic = task.staticPort === undefined || ports.includes(task.staticPort);
  return hasStatic && dynamic.length === task.dynamicPorts && new Set(cores).size === task.cores;
}
