import { type Random, uuidFrom } from "#core/base";
import {
  type AllocationPlacement,
  type AllocMetric,
  type Deployment,
  type DesiredUpdates,
  type Evaluation,
  isBatchJob,
  isDeploymentActive,
  isSameVersion,
  isSystemJob,
  type Job,
  type PlanAnnotations,
  type RescheduleTracker,
  type TaskGroup,
} from "#core/model";
import { hasTooManyEndedAllocations, finishedWorkFinder, stopReasons, type Store, UsageChanges } from "#core/store";
import { annotationsOf, desiredUpdates, stopCounts } from "./annotations.ts";
import { batchesOf, type PlaceBatch } from "./batches.ts";
import { canStay } from "./can-stay.ts";
import { candidateSlots } from "./candidates.ts";
import { TextSearch } from "./constraint.ts";
import { countNodes } from "./distinct.ts";
import { type Withheld, withoutSecondCopies } from "./exclusive.ts";
import { Fit, type FitContext, noPenalties } from "./fit.ts";
import { placingOrder } from "./group-order.ts";
import { withoutExhausted } from "./metric.ts";
import { type GroupPlacements, type Place, placementFor, type PlannedPlacement } from "./placements.ts";
import { type Found, Placer } from "./placer.ts";
import { algorithmOf } from "./pool-settings.ts";
import { placeSticky } from "./sticky.ts";
import { type EvictingPlace, EvictingPlacer, Preemptions } from "./preemption.ts";
import { type GroupPlan, reconcileGroup } from "./reconcile.ts";
import { HeldWork } from "./ended-work.ts";
import { QuotaBudget, type QuotaShortage } from "./quota-budget.ts";
import { Residence } from "./residence.ts";
import { type FollowUps, planFollowUps, type Postponement, trackerAfter } from "./reschedule.ts";
import {
  changedTargets,
  type GroupTarget,
  hasRollout,
  isRolledOut,
  newDeployment,
  type Rollout,
  rolloutOf,
} from "./rollout.ts";
import { staggerFollowUps } from "./stagger.ts";
import { eachInSteps, type Steps, withoutPauses } from "./steps.ts";
import { type Stop, stopAll, stopOf, unconfirmedCompletions, unconfirmedStops } from "./stops.ts";
import { SystemPlacer } from "./system-placer.ts";
import { type SystemGroupPlan, systemGroupPlan } from "./system.ts";
import { evictablePriority } from "./victims.ts";
import { splitByVolumes } from "./volume-batches.ts";

export interface SchedulerInput {
  readonly store: Store;
  readonly random: Random;
  readonly nowMs: number;
  /** The resources used by plans that are being written to the log. This plan must not use them too. */
  readonly inFlight?: UsageChanges;
  /** Schedules this job instead of the stored one, for a dry run. */
  readonly plannedJob?: Job;
}

/**
 * The result of an evaluation. The scheduler itself writes nothing: the caller sends the plan to the plan check and
 * writes the evaluation to the log.
 */
export interface Decision {
  readonly job: Job | null;
  readonly placed: readonly GroupPlacements[];
  /** The new allocations that have room, but wait until their predecessors have ended. */
  readonly withheld?: readonly Withheld[];
  readonly stopped: readonly Stop[];
  /** The slots of the old allocations that only continue because their replacements could not be placed. */
  readonly kept?: readonly number[];
  /** The slots of the allocations that continue under the new version of the job. */
  readonly moved: readonly number[];
  /** The slots of the allocations that become unknown, because their node cannot be reached. */
  readonly absent: readonly number[];
  /** The slots of the allocations that resume because their node has reconnected. */
  readonly resumed: readonly number[];
  readonly annotations: PlanAnnotations;
  /** The reasons why groups could not be placed completely, by name of the group. */
  readonly failures: ReadonlyMap<string, AllocMetric>;
  /** The number of allocations of each group that wait for room. */
  readonly queued: ReadonlyMap<string, number>;
  readonly quotaShortage?: QuotaShortage | undefined;
  readonly classEligibility: ReadonlyMap<string, boolean>;
  readonly escapesClass: boolean;
  /** The deployment that begins with this plan, if any. */
  readonly deployment: Deployment | null;
  /** The new targets of the running deployment of a system job. */
  readonly targets?: readonly GroupTarget[];
  /** The id of the deployment to which the new allocations belong, or an empty string. */
  readonly deploymentId: string;
  /** The broken allocations that later evaluations will replace. */
  readonly postponed: readonly Postponement[];
  /**
   * New evaluations that will replace broken allocations or continue a rollout, and earlier ones that are canceled because
   * nothing waits for them.
   */
  readonly followUps: readonly Evaluation[];
}

/**
 * Decides what should happen for a job: compares what it asks for with what runs, and finds nodes for what is missing.
 */
export function schedule(evaluation: Evaluation, input: SchedulerInput): Decision {
  return withoutPauses(scheduleInSteps(evaluation, input));
}

/**
 * Does the same as `schedule` in steps of about a millisecond, so that a large job does not block the event loop. The
 * state may change between steps, provided that the caller prevents the reuse of slots with `Store.hold`. The plan
 * check later rejects the placements that no longer fit.
 */
export function* scheduleInSteps(
  evaluation: Evaluation,
  input: SchedulerInput,
): Generator<undefined, Decision, undefined> {
  const { namespace, jobId } = evaluation;
  const { store, nowMs, random } = input;
  const job = input.plannedJob ?? store.job(namespace, jobId) ?? null;
  const slots = store.allocations.ofJob(namespace, jobId);
  const decision =
    job === null || job.stop || (!input.plannedJob && store.rollouts.isHeld(job))
      ? stopDecision(evaluation, input, job, slots)
      : yield* new Scheduling(evaluation, job, slots, input).decide();
  return withoutSecondCopies(store, slots, decision, { evaluation, nowMs, newId: () => uuidFrom(random) });
}

/** Plans the evaluations that will replace allocations later. `slots` are all allocations of the job. */
function followUpsOf(
  evaluation: Evaluation,
  { store, nowMs, random }: SchedulerInput,
  slots: readonly number[],
  plans: readonly (GroupPlan | SystemGroupPlan)[],
  rollout?: Rollout,
): FollowUps {
  const origin = { evaluation, nowMs, newId: () => uuidFrom(random) };
  const delayed = plans.flatMap((plan) => plan.delayed);
  const { evaluations, postponed } = planFollowUps(store, slots, delayed, origin);
  const staggerEnds = plans.flatMap((plan) => ("pace" in plan ? (plan.pace.nextStepMs ?? []) : []));
  const nextStepMs = Math.min(...staggerEnds, ...(rollout?.relapses.values() ?? []));
  return { evaluations: [...evaluations, ...staggerFollowUps(store, nextStepMs, origin)], postponed };
}

function stopDecision(
  evaluation: Evaluation,
  input: SchedulerInput,
  job: Job | null,
  slots: readonly number[],
): Decision {
  const { store } = input;
  const stopped = stopAll(store, slots);
  return {
    job,
    placed: [],
    stopped: [...stopped, ...unconfirmedStops(store, slots)],
    moved: [],
    absent: [],
    resumed: [],
    annotations: annotationsOf(stopCounts(store, slots, stopped)),
    failures: new Map(),
    queued: new Map((job?.taskGroups ?? []).map((group) => [group.name, 0])),
    classEligibility: new Map(),
    escapesClass: false,
    deployment: null,
    deploymentId: "",
    postponed: [],
    followUps: followUpsOf(evaluation, input, slots, []).evaluations,
  };
}

const PLACES_PER_STEP = 50;
/** The limit of work in one step if there are spreads: each placement then compares all combinations of values. */
const COMBINATIONS_PER_STEP = 5000;

/** Builds the `Decision` for one evaluation of a job that is not stopped. */
class Scheduling {
  readonly #evaluation: Evaluation;
  readonly #slots: readonly number[];
  readonly #store: Store;
  readonly #job: Job;
  readonly #input: SchedulerInput;
  readonly #changes: UsageChanges;
  /** Undefined if the job may not preempt others. */
  readonly #preemptions: Preemptions | undefined;
  readonly #quota: QuotaBudget | undefined;
  readonly #held: HeldWork | undefined;
  readonly #search: TextSearch;
  readonly #residence: Residence;
  readonly #slotsOfGroup = new Map<string, number[]>();
  readonly #stopped = new Map<number, Stop>();
  readonly #kept: number[] = [];
  readonly #placed: GroupPlacements[] = [];
  readonly #failures = new Map<string, AllocMetric>();
  readonly #queued = new Map<string, number>();
  /** The number of allocations of each group on each node. */
  readonly #collisions = new Map<string, Map<number, number>>();
  readonly #classes = new Map<string, boolean>();
  /** Only service and system jobs are rolled out in steps. */
  readonly #rollout: Rollout | undefined;
  #escapes = false;

  constructor(evaluation: Evaluation, job: Job, slots: readonly number[], input: SchedulerInput) {
    this.#evaluation = evaluation;
    this.#slots = slots;
    this.#store = input.store;
    this.#job = job;
    this.#input = input;
    this.#changes = new UsageChanges(input.store.nodes, input.inFlight);
    const priorityMax = evictablePriority(input.store, job);
    if (priorityMax > 0) this.#preemptions = new Preemptions(input.store, job, priorityMax, this.#changes);
    this.#quota = QuotaBudget.of(input.store, job, input.inFlight);
    if (job.type === "batch" && hasTooManyEndedAllocations(input.store, job.namespace))
      this.#held = new HeldWork(input.store);
    this.#search = new TextSearch(input.store.nodes.size);
    this.#residence = new Residence(input.store, job, this.#search);
    this.#rollout = isRolledOut(job) ? rolloutOf(input.store, job, slots, input.nowMs) : undefined;
    for (const group of job.taskGroups ?? []) this.#slotsOfGroup.set(group.name, []);
    for (const slot of slots) {
      const name = input.store.allocations.groupAt(slot);
      const known = this.#slotsOfGroup.get(name);
      if (known) known.push(slot);
      else this.#slotsOfGroup.set(name, [slot]);
    }
  }

  *decide(): Steps<Decision> {
    const candidates = candidateSlots(this.#store, this.#job);
    const plans = yield* this.#planGroups(candidates);
    const affordable = this.#quota ? yield* this.#quota.limitUpdates(plans, this.#slots) : plans;
    // Stops come first, because placements in the same plan may use the resources that they free.
    for (const plan of affordable) yield* this.#stopGroup(plan);
    const strays = this.#stopStrays();
    yield;
    const jobNodes = this.#jobNodes();
    const targets: GroupTarget[] = [];
    for (const plan of yield* placingOrder(this.#store, this.#job, affordable, candidates)) {
      const { group, desiredCanaries, baseline } = plan;
      const desiredTotal = yield* this.#placeGroup(plan, candidates, jobNodes);
      if (hasRollout(this.#job, group)) targets.push({ group: group.name, desiredTotal, desiredCanaries, baseline });
    }
    yield;
    const quotaShortage = this.#quota?.reportRefusals(this.#failures, this.#queued);
    this.#held?.reportRefusals(this.#failures, this.#queued);
    const deployment = this.#newDeployment(plans, targets);
    const followUps = followUpsOf(this.#evaluation, this.#input, this.#slots, plans, this.#rollout);
    const updates = plans.map((plan): [string, DesiredUpdates] => [
      plan.group.name,
      desiredUpdates(plan, this.#preemptions?.countFor(plan.group.name) ?? 0),
    ]);
    return {
      job: this.#job,
      placed: this.#placed.filter(({ placements }) => placements.length > 0),
      stopped: [...this.#stopped.values(), ...unconfirmedStops(this.#store, this.#slots), ...this.#completions()],
      kept: this.#kept,
      moved: affordable.flatMap((plan) => plan.inPlace),
      absent: plans.flatMap((plan) => plan.absent),
      resumed: plans.flatMap((plan) => plan.resumed),
      annotations: annotationsOf(
        [...strays, ...updates],
        this.#preemptions?.describe(this.#input.plannedJob !== undefined),
      ),
      failures: this.#failures,
      queued: this.#queued,
      quotaShortage,
      classEligibility: this.#classes,
      escapesClass: this.#escapes,
      deployment,
      targets: changedTargets(this.#rollout?.deployment, targets),
      deploymentId: deployment?.id ?? this.#activeDeploymentId(),
      postponed: followUps.postponed,
      followUps: followUps.evaluations,
    };
  }

  #completions(): Stop[] {
    if (!isBatchJob(this.#job)) return [];
    return unconfirmedCompletions(this.#store, this.#slots, this.#input.nowMs).filter(
      ({ slot }) => !this.#stopped.has(slot),
    );
  }

  #activeDeploymentId(): string {
    const known = this.#rollout?.deployment;
    return known && isDeploymentActive(known) ? known.id : "";
  }

  /** Begins a deployment if this version has none yet, and either has no allocations yet or updates existing ones. */
  #newDeployment(plans: readonly GroupPlan[], targets: readonly GroupTarget[]): Deployment | null {
    const [job, { allocations }] = [this.#job, this.#store];
    const controlled = targets.filter(({ desiredTotal }) => desiredTotal > 0);
    if (!this.#rollout || this.#rollout.deployment || controlled.length === 0) return null;
    const isChange = plans.some((plan) => plan.inPlace.length + plan.destructive.length + plan.desiredCanaries > 0);
    const runsAlready = (slot: number): boolean => isSameVersion(allocations.jobAt(slot), job);
    if (!isChange && [...this.#slotsOfGroup.values()].some((slots) => slots.some(runsAlready))) return null;
    const id = this.#rollout.reservedId ?? uuidFrom(this.#input.random);
    return newDeployment(job, id, this.#evaluation.priority, controlled);
  }

  *#planGroups(nodes: readonly number[]): Steps<(GroupPlan | SystemGroupPlan)[]> {
    const [store, job, rollout] = [this.#store, this.#job, this.#rollout];
    const isDone = finishedWorkFinder(store, job);
    const moment = { evalId: this.#evaluation.id, nowMs: this.#input.nowMs, residence: this.#residence, isDone };
    const candidates = isSystemJob(job) ? new Set(nodes) : undefined;
    const plans: GroupPlan[] = [];
    for (const group of job.taskGroups ?? []) {
      if (candidates || plans.length > 0) yield;
      const slots = this.#slotsOfGroup.get(group.name) ?? [];
      if (candidates) plans.push(yield* systemGroupPlan({ store, job, group, slots, candidates, moment, rollout }));
      else plans.push(reconcileGroup(store, job, group, slots, moment, rollout));
    }
    return plans;
  }

  *#stopGroup(plan: GroupPlan): Steps<void> {
    yield;
    yield* eachInSteps(plan.stop, (stop) => this.#stop(stop));
    yield* eachInSteps(plan.destructive, (slot) => this.#stop(stopOf(this.#store, slot, stopReasons.updated)));
  }

  /** Stops the allocations of groups that the job no longer has. */
  #stopStrays(): ReadonlyMap<string, DesiredUpdates> {
    const known = new Set((this.#job.taskGroups ?? []).map((group) => group.name));
    const strays = [...this.#slotsOfGroup].flatMap(([name, slots]) => (known.has(name) ? [] : slots));
    const stops = stopAll(this.#store, strays);
    for (const stop of stops) this.#stop(stop);
    return stopCounts(this.#store, strays, stops);
  }

  /** Stops an allocation. If it has already ended, its resources are not freed a second time. */
  #stop(stop: Stop): void {
    const { allocations } = this.#store;
    this.#stopped.set(stop.slot, stop);
    if (allocations.isLiveAt(stop.slot))
      this.#changes.free(allocations.columns.node.get(stop.slot), allocations.usageAt(stop.slot));
  }

  /** Counts the allocations of the job that continue on each node. `Fit` later adds the placements of this plan. */
  #jobNodes(): Map<number, number> {
    return countNodes([...this.#slotsOfGroup.values()].flatMap((slots) => this.#staying(slots)));
  }

  /** Returns the nodes of those allocations in `slots` that are live and stay. */
  #staying(slots: readonly number[]): number[] {
    const { allocations } = this.#store;
    return slots
      .filter((slot) => allocations.isLiveAt(slot) && !this.#stopped.has(slot))
      .map((slot) => allocations.columns.node.get(slot));
  }

  /** Places the new allocations of a group, and returns the total number of allocations that it should have. */
  *#placeGroup(
    plan: GroupPlan | SystemGroupPlan,
    candidates: readonly number[],
    jobNodes: Map<number, number>,
  ): Steps<number> {
    yield;
    this.#queued.set(plan.group.name, 0);
    if ("pace" in plan) return yield* this.#systemPlacer(plan, jobNodes).place();
    for (const wanted of batchesOf(this.#store, plan)) {
      const batch = this.#held?.limitBatch(wanted) ?? wanted;
      const all = batch.job ? candidateSlots(this.#store, batch.job) : candidates;
      let fit: Fit | undefined;
      for (const [part, nodes] of splitByVolumes(this.#store, this.#job, batch, all)) {
        const affordable = this.#quota ? yield* this.#quota.limitBatch(part) : part;
        if (affordable.places.length > 0) fit = yield* this.#placeAnywhere(affordable, nodes, jobNodes, fit);
      }
    }
    return plan.group.count;
  }

  #systemPlacer(plan: SystemGroupPlan, jobNodes: Map<number, number>): SystemPlacer {
    const context = this.#fitContext(plan.group, jobNodes);
    return new SystemPlacer(this.#job, plan, {
      context,
      preemptions: this.#preemptions,
      quota: this.#quota,
      replace: (slot) => this.#stop(stopOf(this.#store, slot, stopReasons.updated)),
      keep: (slot, fit) => this.#keep(slot, fit, context),
      fail: (metricNow) => this.#fail(plan.group.name, metricNow),
      placementOf: (fit, given, previous) => placementFor(this.#store, fit, given, previous),
      add: (placed) => this.#placed.push(placed),
      noteFeasibility: (fit) => this.#noteFeasibility(fit),
    });
  }

  /**
   * Lets an allocation of an earlier version continue, because its replacement could not be placed. Otherwise a job
   * that asks for too much would lose its working allocations. The allocation still stops if this plan has already used
   * its resources.
   */
  #keep(slot: number | undefined, fit: Fit, context: FitContext): void {
    const { allocations } = this.#store;
    const stop = slot === undefined ? undefined : this.#stopped.get(slot);
    if (slot === undefined || stop?.description !== stopReasons.updated || stop.clientStatus !== null) return;
    if (!allocations.isLiveAt(slot) || !canStay(slot, fit, context) || this.#quota?.keep(slot) === false) return;
    const [node, usage] = [allocations.columns.node.get(slot), allocations.usageAt(slot)];
    this.#changes.take(node, usage);
    fit.count(node, 1);
    this.#kept.push(slot);
    this.#stopped.delete(slot);
  }

  /**
   * Records which node classes suit at least one group. A blocked evaluation waits for room on nodes of these classes.
   */
  #noteFeasibility({ feasibility }: Fit): void {
    for (const [name, isEligible] of feasibility.classes)
      this.#classes.set(name, isEligible || this.#classes.get(name) === true);
    this.#escapes ||= feasibility.escapesClass;
  }

  #fitContext(group: TaskGroup, jobNodes: Map<number, number>): FitContext {
    const { random, store } = this.#input;
    // A group is placed in several batches, such as its canaries and the rest, and all of them share the same counts.
    const known = this.#collisions.get(group.name);
    const collisions = known ?? countNodes(this.#staying(this.#slotsOfGroup.get(group.name) ?? []));
    this.#collisions.set(group.name, collisions);
    const algorithm = algorithmOf(store, this.#job.nodePool);
    const seed = random.below(2 ** 32);
    const [changes, search] = [this.#changes, this.#search];
    return { store, changes, seed, algorithm, collisions, jobNodes, search };
  }

  *#placeAnywhere(batch: PlaceBatch, nodes: readonly number[], jobNodes: Map<number, number>, last?: Fit): Steps<Fit> {
    const { group, job, isCanary } = batch;
    const runs = job ?? this.#job;
    const context = this.#fitContext(group, jobNodes);
    const fit = new Fit(runs, group, context, batch.places[0]?.nameIndex, last);
    const sticky = yield* placeSticky(this.#store, fit, batch, nodes);
    const placer = new Placer(this.#store, fit, runs.nodePool, context.seed);
    yield* placer.consider(nodes);
    const metric = placer.metric();
    const [free, forced]: [PlannedPlacement[], PlannedPlacement[]] = [[], []];
    let evicting: EvictingPlacer | undefined;
    const perStep = Math.min(PLACES_PER_STEP, Math.ceil(COMBINATIONS_PER_STEP / (1 + fit.spreads.size)));
    for (let at = 0; at < batch.places.length; at++) {
      const { nameIndex, previous } = batch.places[at] as Place;
      if (at % perStep === 0) yield;
      const tracker = previous === undefined ? null : this.#trackerAfter(previous, runs);
      const penalties = this.#penaltiesOf(tracker);
      let found: Found | EvictingPlace | undefined = sticky.get(at) ?? placer.place(penalties);
      if (!found && this.#preemptions) {
        evicting ??= yield* EvictingPlacer.begin(this.#preemptions, fit, placer.exhausted, context.seed);
        found = yield* evicting.place(penalties);
      }
      const placements = found && "preempted" in found ? forced : free;
      if (found) placements.push(planned(found, nameIndex, placementFor(this.#store, fit, found, previous, tracker)));
      else {
        this.#fail(group.name, () => placer.metric());
        this.#quota?.refund(batch);
        this.#keep(previous, fit, context);
      }
    }
    this.#placed.push({ group, job, isCanary, metric, placements: free });
    this.#placed.push({ group, job, isCanary, metric: withoutExhausted(metric), placements: forced });
    this.#noteFeasibility(fit);
    return fit;
  }

  #fail(group: string, metricNow: () => AllocMetric): void {
    const failed = this.#failures.get(group);
    const metric = failed ? { ...failed, coalescedFailures: failed.coalescedFailures + 1 } : metricNow();
    this.#failures.set(group, metric);
    this.#queued.set(group, (this.#queued.get(group) ?? 0) + 1);
  }

  /**
   * Returns the reschedule attempts that a replacement inherits. It inherits none if it runs another version of the
   * job, because that version may work.
   */
  #trackerAfter(previous: number, job: Job): RescheduleTracker | null {
    const before = this.#store.allocations.jobAt(previous);
    return isSameVersion(before, job) ? trackerAfter(this.#store, previous, this.#input.nowMs) : null;
  }

  /** Returns the nodes on which the predecessors of an allocation have failed, the latest first. */
  #penaltiesOf(tracker: RescheduleTracker | null): ReadonlySet<number> {
    if (tracker === null) return noPenalties;
    const nodes = (tracker.events ?? []).toReversed().map(({ prevNodeId }) => this.#store.nodes.slotOf(prevNodeId));
    return new Set(nodes.filter((node) => node !== undefined));
  }
}

function planned(
  found: Found | EvictingPlace,
  nameIndex: number,
  placement: AllocationPlacement | null,
): PlannedPlacement {
  const { node, usage, scores } = found;
  const plain = { node, nameIndex, usage, scores, placement };
  return "preempted" in found ? { ...plain, preempted: found.preempted } : plain;
}
