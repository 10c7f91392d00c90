import { assert, Heap } from "#core/base";
import type { Evaluation } from "#core/model";
import { rowKey } from "#core/store";
import { ReadyEvaluations, type Waiting } from "./ready-evaluations.ts";

/** The time that a worker has to finish an evaluation before the broker takes it back. */
const NACK_TIMEOUT_MS = 60_000;
/** The delays before the second and the third attempt, which is the last one. */
const REQUEUE_DELAYS_MS = [1000, 20_000];
/**
 * The maximum number of evaluations that queue behind a job's current one. Without a limit, a flapping node would keep
 * adding more.
 */
const PENDING_PER_JOB_MAX = 10;

/** An evaluation that was handed to a worker. The token proves that the worker still holds it. */
export interface Delivery {
  readonly evaluation: Evaluation;
  readonly token: string;
}

interface Outstanding extends Delivery {
  readonly deliveredAtMs: number;
  readonly deliveries: number;
}

/** The result of `tick`. `exhausted` lists the evaluations that workers have failed to finish too many times. */
export interface BrokerTick {
  readonly exhausted: readonly Evaluation[];
}

/**
 * Hands evaluations to workers, in the order of `ReadyEvaluations`. Only one evaluation of a job is with a worker at a time.
 * When it is finished, the newest of the job's waiting evaluations goes next, and the others are cancelled. A worker
 * must acknowledge an evaluation in time; otherwise the broker hands it out again, at most three times in total.
 */
export class Broker {
  readonly #newToken: () => string;
  readonly #ready = new ReadyEvaluations();
  readonly #delayed = new Heap<Waiting>((left, right) => left.readyAtMs < right.readyAtMs);
  readonly #outstanding = new Map<string, Outstanding>();
  readonly #busyJobs = new Map<string, string>();
  readonly #pendingOfJob = new Map<string, Evaluation[]>();
  readonly #known = new Set<string>();
  #cancelled: Evaluation[] = [];

  constructor(newToken: () => string) {
    this.#newToken = newToken;
  }

  /** The number of evaluations that wait, are delayed, or are with a worker. */
  get size(): number {
    return this.#known.size;
  }

  /** The number of evaluations that a worker could take now. */
  get readyCount(): number {
    return this.#ready.size;
  }

  /** Adds an evaluation, which will not be handed out before `delayMs` have passed. */
  enqueue(evaluation: Evaluation, nowMs: number, delayMs = 0): void {
    if (this.#known.has(evaluation.id)) return;
    this.#known.add(evaluation.id);
    const readyAtMs = nowMs + delayMs;
    if (delayMs > 0) this.#delayed.push({ evaluation, deliveries: 0, readyAtMs });
    else this.#makeReady({ evaluation, deliveries: 0, readyAtMs });
  }

  /**
   * Forgets an evaluation that was canceled or deleted while it waited. An evaluation that is next in line for its job,
   * or that a worker holds, is kept.
   */
  withdraw(evaluation: Pick<Evaluation, "id" | "namespace" | "jobId">): void {
    const { id } = evaluation;
    if (this.#busyJobs.get(jobKey(evaluation)) !== id && !this.#outstanding.has(id)) this.#known.delete(id);
  }

  /** Hands out the next evaluation of one of `types`, or returns undefined if there is none. */
  dequeue(types: readonly string[], nowMs: number): Delivery | undefined {
    const waiting = this.#ready.take(types, nowMs);
    if (!waiting) return undefined;
    const { evaluation } = waiting;
    const token = this.#newToken();
    const outstanding = { evaluation, token, deliveredAtMs: nowMs, deliveries: waiting.deliveries + 1 };
    this.#outstanding.set(evaluation.id, outstanding);
    return { evaluation, token };
  }

  /** Whether the worker with `token` still holds the evaluation. If not, its plan must not be applied. */
  holds(evalId: string, token: string): boolean {
    return this.#outstanding.get(evalId)?.token === token;
  }

  ack(evalId: string, token: string): boolean {
    if (!this.holds(evalId, token)) return false;
    const { evaluation, deliveredAtMs } = this.#outstanding.get(evalId) as Outstanding;
    this.#forget(evaluation);
    // `ack` is not given the time, so the time of the delivery stands in for it.
    this.#releaseJob(evaluation, deliveredAtMs);
    return true;
  }

  /**
   * Takes an evaluation back from a worker that could not finish it. It is handed out again after a delay. After the
   * last attempt, the next `tick` reports it instead.
   */
  nack(evalId: string, token: string, nowMs: number): boolean {
    if (!this.holds(evalId, token)) return false;
    const { evaluation, deliveries } = this.#outstanding.get(evalId) as Outstanding;
    this.#outstanding.delete(evalId);
    const delayMs = REQUEUE_DELAYS_MS[deliveries - 1] ?? 0;
    this.#delayed.push({ evaluation, deliveries, readyAtMs: nowMs + delayMs });
    return true;
  }

  /**
   * Makes delayed evaluations available when their time has come, and takes back those that workers have held for too
   * long.
   */
  tick(nowMs: number): BrokerTick {
    const exhausted: Evaluation[] = [];
    for (const held of this.#outstanding.values())
      if (held.deliveredAtMs + NACK_TIMEOUT_MS <= nowMs) this.nack(held.evaluation.id, held.token, nowMs);
    for (let next = this.#delayed.peek(); next !== undefined && next.readyAtMs <= nowMs; next = this.#delayed.peek()) {
      this.#delayed.pop();
      if (!this.#known.has(next.evaluation.id)) continue;
      if (next.deliveries > REQUEUE_DELAYS_MS.length) {
        this.#forget(next.evaluation);
        this.#releaseJob(next.evaluation, nowMs);
        exhausted.push(next.evaluation);
      } else this.#makeReady(next);
    }
    return { exhausted };
  }

  /** Returns the time at which `tick` should be called next, or undefined if nothing is waiting for it. */
  nextDueMs(): number | undefined {
    const held = [...this.#outstanding.values()].map((each) => each.deliveredAtMs + NACK_TIMEOUT_MS);
    const delayed = this.#delayed.peek()?.readyAtMs;
    const due = Math.min(...held, delayed ?? Number.POSITIVE_INFINITY);
    return Number.isFinite(due) ? due : undefined;
  }

  /** Returns the evaluations that a newer one of the same job has replaced. Each is returned once. */
  takeCancelled(): Evaluation[] {
    const cancelled = this.#cancelled;
    this.#cancelled = [];
    return cancelled;
  }

  #makeReady(waiting: Waiting): void {
    const { evaluation } = waiting;
    const holder = this.#busyJobs.get(jobKey(evaluation));
    if (holder !== undefined && holder !== evaluation.id) {
      const pending = [...(this.#pendingOfJob.get(jobKey(evaluation)) ?? []), evaluation];
      this.#pendingOfJob.set(jobKey(evaluation), this.#keepNewest(pending, PENDING_PER_JOB_MAX));
      return;
    }
    if (evaluation.jobId !== "") this.#busyJobs.set(jobKey(evaluation), evaluation.id);
    this.#ready.add(waiting);
  }

  #releaseJob(evaluation: Evaluation, readyAtMs: number): void {
    const key = jobKey(evaluation);
    if (this.#busyJobs.get(key) !== evaluation.id) return;
    this.#busyJobs.delete(key);
    const [next] = this.#keepNewest(this.#pendingOfJob.get(key) ?? [], 1);
    this.#pendingOfJob.delete(key);
    if (next) this.#makeReady({ evaluation: next, deliveries: 0, readyAtMs });
  }

  /** Returns the newest evaluations of a job, and cancels the others. */
  #keepNewest(pending: readonly Evaluation[], count: number): Evaluation[] {
    const newest = pending
      .filter(({ id }) => this.#known.has(id))
      .sort((left, right) => right.modifyIndex - left.modifyIndex || right.priority - left.priority);
    for (const older of newest.splice(count)) {
      this.#forget(older);
      this.#cancelled.push(older);
    }
    return newest;
  }

  #forget(evaluation: Evaluation): void {
    assert(this.#known.delete(evaluation.id), () => `broker: evaluation ${evaluation.id} is not known`);
    this.#outstanding.delete(evaluation.id);
  }
}

function jobKey(evaluation: Pick<Evaluation, "namespace" | "jobId">): string {
  return rowKey(evaluation.namespace, evaluation.jobId);
}
