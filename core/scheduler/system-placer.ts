import type { AllocMetric, Job, TaskGroup } from "#core/model";
import { groupOf, type Store } from "#core/store";
import { Candidacy } from "./candidates.ts";
import { Fit, type FitContext, type Given, type Refusal } from "./fit.ts";
import { MetricBuilder } from "./metric.ts";
import type { Preemptions } from "./preemption.ts";
import type { GroupPlacements, PlannedPlacement } from "./placements.ts";
import type { QuotaBudget } from "./quota-budget.ts";
import type { Steps } from "./steps.ts";
import type { NodePlace, SystemGroupPlan } from "./system.ts";

const NODES_PER_STEP = 50;
const OUT_OF_REACH: Refusal = { kind: "filtered", reason: "node pool or datacenter" };

/** The operations through which `SystemPlacer` reads and changes the plan that is being built. */
export interface PlanDraft {
  readonly context: FitContext;
  readonly preemptions: Preemptions | undefined;
  readonly quota: QuotaBudget | undefined;
  /** Stops an allocation because the new version replaces it. */
  readonly replace: (slot: number) => void;
  /** Cancels the stop of an old allocation whose replacement could not be placed, if that is possible. */
  readonly keep: (slot: number | undefined, fit: Fit) => void;
  readonly fail: (metricNow: () => AllocMetric) => void;
  readonly placementOf: (fit: Fit, given: Given, previous: number | undefined) => PlannedPlacement["placement"];
  readonly add: (placed: GroupPlacements) => void;
  readonly noteFeasibility: (fit: Fit) => void;
}

/** Nodes that get the same version of a group. */
interface Batch {
  readonly group: TaskGroup;
  readonly job?: Job | undefined;
  readonly isCanary?: boolean;
  readonly places: readonly NodePlace[];
  /** Further old allocations. Whenever a node refuses the new version, the next of these is replaced instead. */
  readonly spare: readonly number[];
}

/** Places one group of a system job on its nodes. */
export class SystemPlacer {
  readonly #store: Store;
  readonly #job: Job;
  readonly #plan: SystemGroupPlan;
  readonly #draft: PlanDraft;
  /** The number of nodes that `distinct_hosts` or `distinct_property` has ruled out. */
  #skipped = 0;
  /** The number of nodes that do not run the group and have no room or no quota for it. */
  #full = 0;

  constructor(job: Job, plan: SystemGroupPlan, draft: PlanDraft) {
    this.#store = draft.context.store;
    this.#job = job;
    this.#plan = plan;
    this.#draft = draft;
  }

  /** Places the allocations, and returns how many must be healthy for the rollout of the group to be complete. */
  *place(): Steps<number> {
    const { group, pace, steps, waiting, missing, total } = this.#plan;
    yield* this.#placeBatch({ group, isCanary: pace.canaries > 0, places: steps, spare: waiting });
    const job = pace.earlierVersion;
    const filling = job ? groupOf(job, group.name) : group;
    if (filling) yield* this.#placeBatch({ group: filling, job, places: missing, spare: [] });
    const suitable = total - this.#skipped;
    // Full nodes do not count, but at least one allocation is required: a version must run before it can be stable.
    return Math.max(Math.min(1, suitable), suitable - this.#full);
  }

  *#placeBatch({ places, spare, ...batch }: Batch): Steps<void> {
    if (places.length === 0) return;
    const draft = this.#draft;
    const job = batch.job ?? this.#job;
    const candidacy = new Candidacy(this.#store, job);
    const fit = new Fit(job, batch.group, draft.context);
    const [queue, placements]: [NodePlace[], PlannedPlacement[]] = [[...places], []];
    for (const [at, { node, previous, diskOwner }] of queue.entries()) {
      if (at % NODES_PER_STEP === 0) yield;
      if (draft.quota?.reserve(batch, previous) === false) {
        this.#full++;
        continue;
      }
      const isInReach = candidacy.isInPool(node) && candidacy.isInDatacenter(node);
      const found = isInReach ? yield* this.#placeOn(fit, node, previous ?? diskOwner) : OUT_OF_REACH;
      if (!("kind" in found)) {
        placements.push(found);
        continue;
      }
      draft.quota?.refund(batch);
      if (found.kind === "exhausted" || this.#plan.isStranded) {
        draft.fail(() => this.#metricOf(fit, node, found));
        draft.keep(previous, fit);
        if (previous === undefined) this.#full++;
      } else if (!batch.job) this.#skipped++;
      // Try a spare node instead, so that one full node does not stall the rollout on all the others.
      const next = spare[queue.length - places.length];
      if (next !== undefined && draft.quota?.exchange(next, batch.group) !== false) queue.push(this.#vacate(fit, next));
    }
    if (placements[0]) draft.add({ ...batch, metric: this.#metricOf(fit, placements[0].node), placements });
    draft.noteFeasibility(fit);
  }

  *#placeOn(fit: Fit, node: number, previous: number | undefined): Steps<PlannedPlacement | Refusal> {
    const refusal = fit.refuse(node);
    if (refusal?.kind === "filtered") return refusal;
    const scores = [fit.scores(node)];
    const possible = refusal ?? fit.give(node);
    const given = "kind" in possible ? (this.#draft.preemptions?.placeOn(node, fit) ?? possible) : possible;
    // Looking for allocations to evict may take long on a node that has many.
    if ("kind" in possible) yield;
    if ("kind" in given) return given;
    return { scores, ...given, node, nameIndex: 0, placement: this.#draft.placementOf(fit, given, previous) };
  }

  #vacate(fit: Fit, previous: number): NodePlace {
    const { allocations } = this.#store;
    const node = allocations.columns.node.get(previous);
    this.#draft.replace(previous);
    if (allocations.isLiveAt(previous)) fit.count(node, -1);
    return { node, previous };
  }

  #metricOf(fit: Fit, slot: number, refusal?: Refusal): AllocMetric {
    const builder = new MetricBuilder(this.#job.nodePool);
    const node = this.#store.nodes.at(slot);
    builder.available(node?.datacenter ?? "");
    if (refusal) builder.refused(refusal, node?.nodeClass ?? "");
    const metric = builder.finish(fit.ask);
    // Nomad's API leaves out the pool for a node that does not suit a system job.
    return refusal?.kind === "filtered" ? { ...metric, nodePool: "", nodesInPool: 0, nodesAvailable: null } : metric;
  }
}
