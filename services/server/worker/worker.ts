import { type Clock, err, failureOf, type Logger, ok, type Random, type Result, uuidFrom } from "#core/base";
import type { Evaluation } from "#core/model";
import { checkPlanInSteps, type Delivery } from "#core/pipeline";
import { blockedEvaluation, type Decision, scheduleInSteps } from "#core/scheduler";
import type { Store, UsageChanges } from "#core/store";
import { inTurns, stepsWhile } from "./in-turns.ts";
import type { PlanOutcome, SubmittedPlan } from "./plan-applier.ts";
import { SchedulingLock } from "./scheduling-lock.ts";

/** The maximum number of attempts to schedule an evaluation, by job type. Progress or a slow attempt resets the count. */
const ATTEMPTS_MAX: ReadonlyMap<string, number> = new Map([
  ["service", 5],
  ["batch", 2],
  ["system", 5],
  ["sysbatch", 2],
]);
export const JOB_TYPES = [...ATTEMPTS_MAX.keys()];

/** The time for which an evaluation may keep the others waiting. After that it continues in the background. */
const EXCLUSIVE_MS = 500;
/** Further attempts get more time, so that a large job does not lose its nodes to faster ones again and again. */
const RETRY_EXCLUSIVE_MS = 1500;

const TAKEN_BACK = "scheduling has taken too long or the leader has changed; if this recurs, split the job";

/** The functions of the leader and the plan applier that a worker uses. */
export interface WorkerPorts {
  readonly store: () => Store;
  readonly dequeue: (types: readonly string[]) => Delivery | undefined;
  readonly holds: (delivery: Delivery) => boolean;
  readonly ack: (delivery: Delivery) => void;
  readonly nack: (delivery: Delivery) => void;
  readonly inFlight: () => UsageChanges;
  readonly submit: (plan: SubmittedPlan) => Promise<Result<PlanOutcome>>;
  /** Called when a worker begins to schedule an evaluation, and when it begins to check the plan. */
  readonly stepBegan?: (evaluation: Evaluation, step: "schedule" | "check") => void;
  /** All workers of a server share this lock. */
  readonly schedulingLock: SchedulingLock;
  /** Resolves in the next turn of the event loop, so that other work can be done in between. */
  readonly nextTurn: () => Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * A worker processes one evaluation at a time, but leaves slow ones to continue in the background. Their number is
 * limited, because each has had the lock for `EXCLUSIVE_MS`, and ends when the broker takes it back. Call `wake`
 * whenever there may be work.
 */
export class Worker {
  readonly #ports: WorkerPorts;
  /** This worker's slow evaluations take turns, so that together they slow the server down no more than one does. */
  readonly #backgroundLock = new SchedulingLock();
  #isRunning = false;

  constructor(ports: WorkerPorts) {
    this.#ports = ports;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  wake(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    void this.#run();
  }

  async #run(): Promise<void> {
    await this.#ports.nextTurn();
    for (let delivery = this.#next(); delivery !== undefined; delivery = this.#next()) {
      await new Promise<void>((moveOn) => void this.#settle(delivery, moveOn).finally(moveOn));
    }
    this.#isRunning = false;
  }

  async #settle(delivery: Delivery, moveOn: () => void): Promise<void> {
    const { evaluation } = delivery;
    const isDone = await this.#process(delivery, moveOn).catch((error: unknown) => this.#threw(evaluation, error));
    if (isDone) this.#ports.ack(delivery);
    else this.#ports.nack(delivery);
    // The next evaluation of the same job is ready now, and this worker may have run out of other work.
    this.wake();
  }

  #next(): Delivery | undefined {
    return this.#ports.dequeue(JOB_TYPES);
  }

  /** Schedules an evaluation until nothing more can be done. Returns false if it must be handed out again. */
  async #process(delivery: Delivery, moveOn: () => void): Promise<boolean> {
    const { evaluation } = delivery;
    const attemptsMax = ATTEMPTS_MAX.get(evaluation.type) ?? 1;
    for (let attempt = 1, exclusiveMs = EXCLUSIVE_MS; ; attempt++, exclusiveMs = RETRY_EXCLUSIVE_MS) {
      if (!this.#ports.holds(delivery)) return false;
      const outcome = await this.#attempt(delivery, exclusiveMs, moveOn);
      if (!outcome.ok) return this.#failed(evaluation, outcome.failure.message);
      if (outcome.value === "complete") return true;
      if (outcome.value === "progress") attempt = 0;
      if (attempt >= attemptsMax) return this.#giveUp(evaluation, attemptsMax);
    }
  }

  async #attempt(delivery: Delivery, exclusiveMs: number, moveOn: () => void): Promise<Result<PlanOutcome>> {
    const { evaluation } = delivery;
    const { store, random, clock, inFlight, stepBegan, schedulingLock } = this.#ports;
    let guard = await schedulingLock.acquire();
    // Keep the store from reusing slots. The decision refers to them until the last entry of the plan is encoded.
    const held = store().hold();
    try {
      // Read the index before scheduling. If a node gains room after the scheduler has looked at it, that change then
      // has a later index, and unblocks the evaluation.
      const snapshotIndex = store().lastIndex;
      await this.#ports.nextTurn();
      stepBegan?.(evaluation, "schedule");
      const isWanted = this.#whileWanted(delivery);
      const steps = scheduleInSteps(evaluation, { store: store(), random, nowMs: clock.nowMs(), inFlight: inFlight() });
      const endMs = clock.monotonicMs() + exclusiveMs;
      let decision = await inTurns(
        stepsWhile(steps, () => clock.monotonicMs() < endMs),
        this.#ports,
      );
      const isSlow = decision === undefined;
      if (decision === undefined) {
        guard[Symbol.dispose]();
        moveOn();
        decision = await inTurns(stepsWhile(steps, isWanted), { clock, nextTurn: () => this.#nextBackgroundTurn() });
        // The check needs the lock again. It refuses the nodes that other plans have filled in the meantime.
        guard = await schedulingLock.acquire();
        if (!this.#ports.holds(delivery)) return err("timeout", TAKEN_BACK);
        if (decision === undefined || !isWanted()) return ok("progress");
      }
      stepBegan?.(evaluation, "check");
      const verdict = await inTurns(checkPlanInSteps(store(), decision, inFlight()), this.#ports);
      const finished = this.#finished(evaluation, decision, snapshotIndex);
      const submitted = this.#ports.submit({ evaluation, decision, verdict, finished, snapshotIndex });
      const { id: evalId, namespace, jobId, triggeredBy } = evaluation;
      const counts = { placed: verdict.accepted.length, unplacedGroups: decision.failures.size };
      this.#ports.logger.log("debug", "a plan is submitted", { evalId, namespace, jobId, triggeredBy, ...counts });
      // Other workers may schedule while this plan is written, because its resources are counted from now on.
      guard[Symbol.dispose]();
      const outcome = await submitted;
      // Conflicts are to be expected after letting others go first, so they are no reason to give up.
      return isSlow && outcome.ok && outcome.value === "stuck" ? ok("progress") : outcome;
    } finally {
      guard[Symbol.dispose]();
      held[Symbol.dispose]();
    }
  }

  /**
   * Returns a function that says whether an attempt that begins now is still of use. A new version of the job does not
   * end it, because a job that changes often would then never be placed.
   */
  #whileWanted(delivery: Delivery): () => boolean {
    const { namespace, jobId } = delivery.evaluation;
    const isStopped = (): boolean => this.#ports.store().job(namespace, jobId)?.stop ?? true;
    const wasStopped = isStopped();
    return () => this.#ports.holds(delivery) && isStopped() === wasStopped;
  }

  async #nextBackgroundTurn(): Promise<void> {
    const guard = await this.#backgroundLock.acquire();
    await this.#ports.nextTurn();
    guard[Symbol.dispose]();
  }

  /** Exceptions are only logged, because one that a stored job causes would crash each new leader in turn. */
  #threw({ id: evalId, namespace, jobId }: Evaluation, error: unknown): false {
    const fields = { evalId, namespace, jobId, reason: failureOf(error).message, stack: (error as Error).stack };
    this.#ports.logger.log("error", "an evaluation failed because of a bug", fields);
    return false;
  }

  #failed(evaluation: Evaluation, reason: string): false {
    this.#ports.logger.log("warn", "an evaluation could not be written and will be tried again", {
      evalId: evaluation.id,
      jobId: evaluation.jobId,
      reason,
    });
    return false;
  }

  /**
   * Returns the completed evaluation, a blocked evaluation if some allocations found no room, and follow-up evaluations
   * for allocations that are replaced later.
   */
  #finished(evaluation: Evaluation, decision: Decision, snapshotIndex: number): Evaluation[] {
    const { random, clock } = this.#ports;
    const nowMs = clock.nowMs();
    const blocked = blockedEvaluation(evaluation, decision, { id: uuidFrom(random), snapshotIndex, nowMs });
    if (blocked && evaluation.triggeredBy === "queued-allocs")
      return [waitingAgain(evaluation, blocked, decision), ...decision.followUps];
    const done: Evaluation = {
      ...evaluation,
      status: "complete",
      failedTgAllocs: blocked?.failedTgAllocs ?? null,
      planAnnotations: decision.annotations,
      queuedAllocations: Object.fromEntries(decision.queued),
      blockedEval: blocked?.id ?? "",
      snapshotIndex,
      deploymentId: decision.deploymentId || evaluation.deploymentId,
      modifyTimeMs: nowMs,
    };
    return [done, ...(blocked ? [blocked] : []), ...decision.followUps];
  }

  /** Gives up because other plans have taken the room every time. The job is scheduled again after a minute. */
  async #giveUp(evaluation: Evaluation, attempts: number): Promise<boolean> {
    const { random, clock, store, submit } = this.#ports;
    const nowMs = clock.nowMs();
    const retry: Evaluation = {
      ...evaluation,
      id: uuidFrom(random),
      triggeredBy: "max-plan-attempts",
      status: "blocked",
      statusDescription: "created due to placement conflicts",
      previousEval: evaluation.id,
      snapshotIndex: store().lastIndex,
      createTimeMs: nowMs,
      modifyTimeMs: nowMs,
    };
    const statusDescription = `maximum attempts reached (${attempts})`;
    const failed: Evaluation = {
      ...evaluation,
      status: "failed",
      statusDescription,
      blockedEval: retry.id,
      modifyTimeMs: nowMs,
    };
    const verdict = { accepted: [], taken: [], refused: new Map<number, string>() };
    const { snapshotIndex } = retry;
    return (await submit({ evaluation, decision: NOTHING, verdict, finished: [failed, retry], snapshotIndex })).ok;
  }
}

/**
 * Blocks the same evaluation again if it still finds no room. Creating a new one each time would fill the state,
 * because every allocation that ends wakes all blocked evaluations.
 */
function waitingAgain(evaluation: Evaluation, blocked: Evaluation, { queued, deploymentId }: Decision): Evaluation {
  const { id, previousEval, createTimeMs } = evaluation;
  const queuedAllocations = Object.fromEntries(queued);
  return {
    ...blocked,
    id,
    previousEval,
    createTimeMs,
    queuedAllocations,
    deploymentId: deploymentId || blocked.deploymentId,
  };
}

/** A plan without changes. It is used to write only evaluations. */
const NOTHING: Decision = {
  job: null,
  placed: [],
  stopped: [],
  moved: [],
  absent: [],
  resumed: [],
  annotations: { desiredTgUpdates: null, preemptedAllocs: null },
  failures: new Map(),
  queued: new Map(),
  classEligibility: new Map(),
  escapesClass: false,
  deployment: null,
  deploymentId: "",
  postponed: [],
  followUps: [],
};
