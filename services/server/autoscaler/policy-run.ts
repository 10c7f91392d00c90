import { type ScalingDecision, type ScalingPlan, Scaler } from "#core/autoscaler";
import { failureOf, messageWithHint, ok, type Result, type TimerHandle } from "#core/base";
import { AUTOSCALER_MARK, type Job, type ScalingStatus, type TaskGroup } from "#core/model";
import type { Submitter } from "#server/jobs";
import type { NamespacePace } from "./pace.ts";
import type { AutoscalerPorts } from "./ports.ts";
import { eventsOf, holdOf, rivalIn, situationOf } from "./situation.ts";
import { Observer, type Sources } from "./sources.ts";

/** A problem becomes an event only if it lasts this many evaluations. */
const PROBLEM_EVALUATIONS = 3;
const NOTE_PAUSE_MIN_MS = 60_000;
const MESSAGE_LENGTH_MAX = 1000;

/** The caller that admission policies see. */
const submitter: Submitter = {
  requester: { kind: "autoscaler", name: "autoscaler", roles: [], policies: [], isManagement: false },
  overridesIn: () => ok(false),
  onVerdict: () => undefined,
};

interface RunParts {
  readonly ports: AutoscalerPorts;
  readonly sources: Sources;
  readonly pace: NamespacePace;
}

interface Outcome {
  readonly state: ScalingDecision["state"] | "dry-run" | "refused";
  readonly reason: string;
}

/** Evaluates the policy of one group at its interval, until it is stopped. */
export class PolicyRun {
  /** The result of the latest evaluation. */
  latest: Pick<ScalingStatus, "state" | "reason" | "evaluateTimeMs" | "checks"> | undefined;
  readonly plan: ScalingPlan;
  readonly #ports: AutoscalerPorts;
  readonly #sources: Sources;
  readonly #pace: NamespacePace;
  readonly #name: { readonly namespace: string; readonly jobId: string; readonly group: string };
  readonly #observer = new Observer();
  #scaler: Scaler;
  #timer: TimerHandle | undefined;
  #problems = 0;

  constructor({ ports, sources, pace }: RunParts, job: Job, group: string, plan: ScalingPlan) {
    this.#ports = ports;
    this.#sources = sources;
    this.#pace = pace;
    pace.addPolicy();
    this.#name = { namespace: job.namespace, jobId: job.id, group };
    this.plan = plan;
    this.#scaler = new Scaler(plan);
    // The random delay keeps a new leader from evaluating all policies at the same moment.
    this.#schedule(ports.random.below(plan.intervalMs));
  }

  stop(): void {
    if (this.#timer) this.#pace.removePolicy();
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#observer.isStopped = true;
  }

  /** Exceptions are only logged, because one that a stored policy causes would crash each new leader in turn. */
  #schedule(delayMs: number): void {
    this.#timer = this.#ports.timers.after(delayMs, () => {
      void this.#evaluate()
        .catch((error: unknown) => {
          const fields = { ...this.#name, reason: failureOf(error).message };
          this.#ports.logger.log("error", "a scaling policy was not evaluated because of a bug", fields);
        })
        .then(() => this.#timer && this.#schedule(this.#pace.intervalMs(this.plan.intervalMs)));
    });
  }

  /** Returns the job and the group as they are now, unless the run has ended or must leave the group alone. */
  #target(): { readonly job: Job; readonly group: TaskGroup } | undefined {
    const { store, clock } = this.#ports;
    const job = this.#timer && store.job(this.#name.namespace, this.#name.jobId);
    const group = job?.taskGroups?.find(({ name }) => name === this.#name.group);
    if (!job || !group) return undefined;
    if (this.plan.insists || !rivalIn(eventsOf(store, job, group.name), clock.nowMs())) return { job, group };
    this.#scaler = new Scaler(this.plan);
    return undefined;
  }

  async #evaluate(): Promise<void> {
    const { store, clock, metrics } = this.#ports;
    const before = this.#target();
    if (!before) return;
    const measurements = await this.#sources.measure(before.job, this.#name.group, this.plan.checks, this.#observer);
    const target = this.#target();
    if (!target) return;
    const { job, group } = target;
    const decision = this.#scaler.decide(
      clock.monotonicMs(),
      situationOf(store, job, group, clock.nowMs()),
      measurements,
    );
    const outcome = decision.state === "scaling" ? await this.#scale(job, group, decision) : decision;
    const { state, reason } = outcome;
    this.latest = { state, reason, evaluateTimeMs: clock.nowMs(), checks: this.#scaler.findings };
    metrics.count("drover.autoscaler.evaluations", { state });
    // A group at zero has no usage to measure, which is not worth an event.
    const isProblem = state === "refused" || state === "limited" || (state === "error" && group.count > 0);
    this.#problems = isProblem ? this.#problems + 1 : 0;
    if (state === "refused" || state === "dry-run" || this.#problems >= PROBLEM_EVALUATIONS)
      await this.#note(job, outcome, decision.count);
  }

  async #scale(job: Job, group: TaskGroup, { count, reason }: ScalingDecision): Promise<Outcome> {
    const { store, logger, metrics } = this.#ports;
    const change = `from ${group.count} to ${count}`;
    if (this.plan.isDryRun) return { state: "dry-run", reason: `would scale ${change}: ${reason}` };
    const written = await this.#write(job, count, reason, { [AUTOSCALER_MARK]: "scaling" });
    if (written?.ok) {
      logger.log("info", `scaled a group ${change}`, { ...this.#name, reason });
      const direction = count > group.count ? "up" : "down";
      metrics.count("drover.autoscaler.changes", {
        namespace: job.namespace,
        job: job.id,
        task_group: group.name,
        direction,
      });
      return { state: "scaling", reason };
    }
    if (!written || !this.#isCurrent(job)) return { state: "waiting", reason: "the job changed during the evaluation" };
    const hold = holdOf(store, job);
    if (hold !== undefined) return { state: "waiting", reason: hold };
    const refusal = messageWithHint(written.failure).replaceAll(/\s+/g, " ");
    return { state: "refused", reason: `cannot scale ${change}: ${refusal}` };
  }

  /**
   * Records an outcome that changed no count, unless the newest event already says the same. Such events are at least a
   * cooldown apart, so they cannot displace the event from which a running cooldown is counted.
   */
  async #note(job: Job, { state, reason }: Outcome, count: number): Promise<void> {
    const { store, clock } = this.#ports;
    const [newest] = eventsOf(store, job, this.#name.group);
    if (newest?.count === null && newest.meta?.[AUTOSCALER_MARK] !== undefined) {
      const isSame = newest.meta[AUTOSCALER_MARK] === state && newest.meta["count"] === count;
      const pauseMs = Math.max(NOTE_PAUSE_MIN_MS, this.plan.cooldownMs, this.plan.upCooldownMs);
      if (isSame || clock.nowMs() - newest.timeMs < pauseMs) return;
    }
    // If this write fails, the next evaluation repeats it.
    await this.#write(job, null, reason, { [AUTOSCALER_MARK]: state, count });
  }

  #isCurrent({ namespace, id, jobModifyIndex }: Job): boolean {
    return this.#ports.store.job(namespace, id)?.jobModifyIndex === jobModifyIndex;
  }

  /** Resolves with undefined if the run has ended, or the job has changed, while the write waited for its turn. */
  #write(job: Job, count: number | null, text: string, meta: EventMeta): Promise<Result<unknown> | undefined> {
    const error = meta[AUTOSCALER_MARK] === "error" || meta[AUTOSCALER_MARK] === "refused";
    const message = text.slice(0, MESSAGE_LENGTH_MAX);
    // The index makes the write fail if the job has changed since the decision, for example under another leader.
    const jobModifyIndex = count === null ? 0 : job.jobModifyIndex;
    const request = { ...this.#name, count, message, error, meta, jobModifyIndex, submitter };
    const write = () => (this.#timer && this.#isCurrent(job) ? this.#ports.scale(request) : undefined);
    return this.#pace.inTurn(job, count !== null, write);
  }
}

type EventMeta = Readonly<Record<string, string | number>>;
