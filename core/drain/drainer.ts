import { type Random, slicesOf, uuidFrom } from "#core/base";
import type { Command } from "#core/fsm";
import { type DrainStrategy, isBatchJob, newEvaluation } from "#core/model";
import type { ChangeSet, JobCounts, Store } from "#core/store";
import { movesOf, nodeStep } from "./next-moves.ts";

/** The interval at which all draining nodes are checked even without a change, for example to notice deadlines. */
const LOOK_AGAIN_MS = 5000;
const RETRY_MS = 1000;
/** The time that nodes get to report finished batch work to a leader that could not receive reports. */
const REPORT_GRACE_MS = 30_000;
/**
 * The maximum number of allocations that one log entry marks for migration. Entries are kept small, because applying
 * one blocks the event loop.
 */
const MOVES_PER_ENTRY = 250;
/**
 * The maximum number of allocations that a tick looks at, counted separately for nodes and for jobs. The remaining
 * nodes and jobs wait for the next tick.
 */
const ALLOCATIONS_PER_TICK_MAX = 5000;

type DrainCommand = Extract<Command, { name: "drainCompletion" | "drainDeadline" | "allocationMigration" }>;

/**
 * Moves the allocations away from draining nodes. It checks a node or a job when something about it has changed.
 * Everything it keeps is derived from the state.
 */
export class Drainer {
  readonly #random: Random;
  /** The ids of the draining nodes that have changed. */
  readonly #nodes = new Set<string>();
  /** The service jobs that have had allocations on draining nodes. */
  readonly #services = new Set<JobCounts>();
  /** The service jobs that have changed and must be checked again. */
  readonly #jobs = new Set<JobCounts>();
  /** The deadlines to correct after a jump of the clock, by node ID. The drain of a node waits for its correction. */
  readonly #misdated = new Map<string, { readonly fromMs: number; readonly toMs: number }>();
  /** The nodes whose batch work stays beyond the deadline until `untilMs`, because it may have finished unnoticed. */
  #grace = { nodeIds: new Set<string>(), untilMs: 0 };
  #nextLookMs = 0;
  #isWriting = false;

  constructor(random: Random) {
    this.#random = random;
  }

  changed(store: Store, { command, rows, allocations }: ChangeSet): void {
    const { draining } = store.nodes;
    if (draining.size === 0) return;
    for (const { table, id } of rows) if (table === "nodes") this.#nodes.add(id);
    if (command === "csiClaimRemove") for (const node of draining) this.#nodes.add(store.nodes.idAt(node));
    const { columns } = store.allocations;
    for (const { slot } of allocations) {
      const node = columns.node.get(slot);
      if (draining.has(node)) this.#nodes.add(store.nodes.idAt(node));
      const job = store.allocations.versionAt(slot).jobCounts;
      if (this.#services.has(job)) this.#jobs.add(job);
    }
  }

  /** Gives the draining nodes time to report. Call it after a period in which this server could not receive reports. */
  postpone({ nodes }: Store, nowMs: number): void {
    const nodeIds = new Set(Array.from(nodes.draining, (slot) => nodes.idAt(slot)));
    this.#grace = { nodeIds, untilMs: nowMs + REPORT_GRACE_MS };
  }

  /** Shifts the deadlines after a jump of the wall clock, so that each drain keeps its remaining time. */
  clockChanged(store: Store, jumpMs: number): void {
    this.#grace.untilMs += jumpMs;
    this.#correct(store, ({ forceDeadlineMs }) => forceDeadlineMs + jumpMs);
  }

  /**
   * Adapts the deadlines to a clock that is `aheadMs` ahead of the previous leader's. That leader may not have had the
   * time for its own correction, so a deadline moves back only if it is further away than the drain's whole length.
   */
  clockReplaced(store: Store, aheadMs: number, nowMs: number): void {
    this.#correct(store, ({ forceDeadlineMs, deadlineNs }) =>
      Math.min(forceDeadlineMs + Math.max(0, aheadMs), nowMs + deadlineNs / 1e6),
    );
  }

  #correct({ nodes }: Store, deadlineMsOf: (drain: DrainStrategy) => number): void {
    this.#nextLookMs = 0;
    this.#misdated.clear();
    for (const slot of nodes.draining) {
      const drain = nodes.at(slot)?.drainStrategy;
      if (!drain || drain.forceDeadlineMs <= 0) continue;
      const [fromMs, toMs] = [drain.forceDeadlineMs, Math.round(deadlineMsOf(drain))];
      if (toMs !== fromMs) this.#misdated.set(nodes.idAt(slot), { fromMs, toMs });
    }
  }

  /** Returns the commands that must be written now. Call `written` once all these writes have finished. */
  tick(store: Store, nowMs: number): DrainCommand[] {
    const { draining } = store.nodes;
    if (draining.size === 0) this.#services.clear();
    if (draining.size === 0 || this.#isWriting) return [];
    if (nowMs >= this.#nextLookMs) {
      this.#nextLookMs = nowMs + LOOK_AGAIN_MS;
      for (const node of draining) this.#nodes.add(store.nodes.idAt(node));
    }
    const leaving = new Set<number>();
    const nodes = takeOldest(this.#nodes, (id) => allocationsToDrain(store, id));
    const completed = nodes.flatMap((id) => this.#lookAt(store, id, nowMs, leaving));
    for (const job of takeOldest(this.#jobs, ({ liveAllocations }) => liveAllocations))
      if (isBeingScheduled(store, job, nowMs)) this.#jobs.add(job);
      else for (const slot of movesOf(store, job, nowMs)) leaving.add(slot);
    const commands = [...completed, ...this.#moves(store, leaving, nowMs)];
    this.#isWriting = commands.length > 0;
    return commands;
  }

  written(isOk: boolean, nowMs: number): void {
    this.#isWriting = false;
    if (!isOk) this.#nextLookMs = Math.min(this.#nextLookMs, nowMs + RETRY_MS);
  }

  #lookAt(store: Store, nodeId: string, nowMs: number, leaving: Set<number>): DrainCommand[] {
    const node = store.nodes.get(nodeId);
    if (!node?.drainStrategy) return [];
    const correction = this.#misdated.get(nodeId);
    if (correction?.fromMs === node.drainStrategy.forceDeadlineMs)
      return [{ name: "drainDeadline", payload: { nodeId, ...correction } }];
    const step = nodeStep(store, node, nowMs);
    const { startedAtMs, deadlineNs } = node.drainStrategy;
    if (step.kind === "complete") return [{ name: "drainCompletion", payload: { nodeId, startedAtMs } }];
    const mayReport = deadlineNs > 0 && nowMs < this.#grace.untilMs && this.#grace.nodeIds.has(nodeId);
    for (const slot of step.slots) {
      if (mayReport && isBatchJob(store.allocations.jobAt(slot))) continue;
      if (step.kind === "move") leaving.add(slot);
      else this.#follow(store.allocations.versionAt(slot).jobCounts);
    }
    return [];
  }

  #follow(job: JobCounts): void {
    this.#services.add(job);
    this.#jobs.add(job);
  }

  /**
   * Creates the commands that mark these allocations for migration. Every command carries its own evaluation for each
   * of its jobs, because the evaluation of an earlier command may have been processed already.
   */
  #moves(store: Store, leaving: ReadonlySet<number>, nowMs: number): DrainCommand[] {
    const { allocations } = store;
    const jobOf = (slot: number): JobCounts => allocations.versionAt(slot).jobCounts;
    return slicesOf([...leaving], MOVES_PER_ENTRY).map((slots) => {
      const oneOfEachJob = new Map(slots.map((slot) => [jobOf(slot), slot])).values();
      const evaluations = Array.from(oneOfEachJob, (slot) => this.#evaluation(store, slot, nowMs));
      return { name: "allocationMigration", payload: { ids: allocations.ids.bytesOf(slots), evaluations } };
    });
  }

  #evaluation(store: Store, slot: number, nowMs: number): ReturnType<typeof newEvaluation> {
    const { allocations, nodes } = store;
    const placedJob = allocations.jobAt(slot);
    const job = store.job(placedJob.namespace, placedJob.id) ?? placedJob;
    const nodeId = nodes.idAt(allocations.columns.node.get(slot));
    const known = { nodeId, jobModifyIndex: job.jobModifyIndex };
    return newEvaluation(job, "node-drain", { id: uuidFrom(this.#random), nowMs }, known);
  }
}

/**
 * Whether a plan for the job is about to be written. It may stop instances that still count as working, for example as
 * the next step of a rollout or after a promotion, so a drain must not take others away at the same time.
 */
function isBeingScheduled(store: Store, { namespace, jobId }: JobCounts, nowMs: number): boolean {
  return store
    .openEvaluationsOf(namespace, jobId)
    .some(({ status, waitUntilMs, waitNs }) => status === "pending" && waitUntilMs <= nowMs && waitNs === 0);
}

/** Removes and returns as many items as one tick may handle. The oldest items come first, so that none starves. */
function takeOldest<T>(waiting: Set<T>, allocationsOf: (item: T) => number): T[] {
  const taken: T[] = [];
  let allocations = 0;
  for (const item of waiting) {
    if (allocations >= ALLOCATIONS_PER_TICK_MAX) break;
    allocations += allocationsOf(item);
    waiting.delete(item);
    taken.push(item);
  }
  return taken;
}

function allocationsToDrain({ nodes }: Store, nodeId: string): number {
  const slot = nodes.slotOf(nodeId);
  return slot !== undefined && nodes.draining.has(slot) ? nodes.columns.allocations.get(slot) : 0;
}
