import { err, ok, type Result, shortId } from "#core/base";
import {
  Canary,
  type CanaryEvent,
  type CanaryPlan,
  type CanaryState,
  type CheckRun,
  type Notice,
  planOfBlock,
  startState,
} from "#core/canary";
import type { Command } from "#core/fsm";
import {
  type Deployment,
  type DeploymentState,
  hasPassedSteps,
  hasTrialInstances,
  isCanarying,
  type Progressive,
  type ProgressivePhase,
  type ProgressiveState,
  progressiveStatesOf,
  type TaskGroup,
  trialSizesAt,
} from "#core/model";
import { Callers, type CallersView, FORGET_MS, reportPauseMs } from "./callers.ts";
import { messageOf, stepsAfter, withFailure, withSamples } from "./record.ts";

/** After the promotion, the split stays at most this long while callers still see old instances. */
const RETIRING_MS = 30_000;

/** The inputs of one call of `Progression.turn`. */
interface Surroundings {
  readonly deployment: Deployment;
  /** The stored state of the progression's own group. */
  readonly stored: DeploymentState;
  /** Returns the IDs of the allocations that may call the service, but whose nodes are not connected. */
  readonly unreachable: () => readonly string[];
  /** The current pause between the reports of a proxy. */
  readonly pauseMs: number;
  readonly nowMs: number;
}

export type ProgressiveCommand = "skip" | "approve" | "abort";

type Update = Omit<Extract<Command, { name: "progressiveUpdate" }>["payload"], "deploymentId" | "evaluation">;
type Stage = Extract<ProgressivePhase, "passed" | "admitting" | "retiring">;

/**
 * Moves the traffic of one group. A `Canary` decides about the steps. This class provides the instances for each step
 * before the step gets its traffic, and hands the service over to the canaries after the last one. Nothing takes effect
 * until `update` has been written to the log, from where any leader can continue.
 */
export class Progression {
  readonly callers = new Callers();
  readonly plan: CanaryPlan;
  readonly #group: TaskGroup;
  readonly #canary: Canary;
  /** The command that opens a gate. */
  readonly #approval: string;
  readonly #skipping: string;
  /** A new leader ignores the reports until this time, so that every caller can report before any is judged. */
  #listeningUntilMs: number;
  #state: ProgressiveState;
  #written: ProgressiveState;
  #writtenAtMs = 0;
  #stage: Stage;
  #stageSinceMs: number;
  #unseenSinceMs: number | undefined;
  /** Whether the last turn found the shares published, and no caller that could acknowledge them. */
  #isUncalled = false;
  #notices: Notice[] = [];
  #checks: CheckRun[] = [];

  constructor(deployment: Deployment, group: TaskGroup, block: Progressive, state: ProgressiveState, nowMs: number) {
    const { service, baselineVersion, checkpoint, phase, callers } = state;
    this.plan = planOfBlock(block, { service, from: `v${baselineVersion}`, to: `v${deployment.jobVersion}` });
    this.#group = group;
    this.#state = this.#written = state;
    this.#stage = phase === "admitting" || phase === "retiring" ? phase : "passed";
    this.#stageSinceMs = nowMs;
    this.#listeningUntilMs = checkpoint === "" ? 0 : nowMs + 3 * reportPauseMs(callers);
    const known = checkpoint === "" ? {} : (JSON.parse(checkpoint) as Partial<CanaryState>);
    this.#approval = `drover deployment approve ${shortId(deployment.id)}`;
    this.#skipping = `drover deployment skip ${shortId(deployment.id)}`;
    const options = { applyMs: this.plan.maxHoldMs, approval: this.#approval };
    this.#canary = new Canary({ ...startState(this.plan, nowMs), ...known }, options);
    this.take({ type: "begin" }, nowMs);
  }

  /** Waits longer for the first reports if the callers of all deployments together have lengthened the pause. */
  awaitReports(pauseMs: number, nowMs: number): void {
    this.#listeningUntilMs = Math.max(this.#listeningUntilMs, nowMs + 3 * pauseMs);
  }

  /** Passes an event to the canary, such as the outcome of a further check. */
  take(event: CanaryEvent, nowMs: number): void {
    const { phase } = this.#canary.state;
    for (const effect of this.#canary.take(event, nowMs)) {
      if (effect.type === "check") this.#checks.push(effect);
      // New shares are announced by `#publish`, because they may have to wait for instances.
      if (effect.type !== "notice" || effect.notice.kind === "weights") continue;
      this.#notices.push(effect.notice);
      const before = this.#state.steps ?? [];
      const steps =
        event.type === "checked" && effect.notice.kind === "withdrawing"
          ? withFailure(before, effect.notice)
          : stepsAfter(before, effect.notice, phase === "waiting");
      this.#state = { ...this.#state, steps, message: messageOf(effect.notice) };
    }
  }

  /** Ends the rollout, unless it is ending already. */
  withdraw(outcome: "rolled-back" | "aborted", reason: string, nowMs: number): void {
    if (this.#mayWithdraw) this.take({ type: "withdraw", outcome, reason }, nowMs);
  }

  /** Says why a command is impossible now, or returns undefined if it is possible. */
  #refusalOf(command: ProgressiveCommand): string | undefined {
    const { phase, step } = this.#canary.state;
    if (command === "approve") return phase === "waiting" ? undefined : "no step waits for approval";
    if (command === "abort") return this.#mayWithdraw ? undefined : `it is too late in the phase ${this.#phase}`;
    if (phase === "starting") return "the first step has not begun, because its instances are not healthy yet";
    if (phase === "waiting") return "the next step waits for approval";
    // The promotion follows the last step, and would stop instances to which callers still send requests.
    if (phase === "shifting" && step === this.plan.steps.length - 1 && !this.#isUncalled)
      return "the shares of the last step are not in force yet";
    return phase === "shifting" || phase === "warming" || phase === "measuring" ? undefined : "no step is left";
  }

  obey(command: ProgressiveCommand, nowMs: number): Result<void> {
    const refusal = this.#refusalOf(command);
    if (refusal !== undefined)
      return err("bad_request", `can't ${command}: ${refusal}`, { hint: "`drover deployment status` shows the steps" });
    if (command === "abort") this.withdraw("aborted", "aborted by command", nowMs);
    else this.take({ type: "command", command }, nowMs);
    this.#isUncalled = false;
    return ok(undefined);
  }

  /** Advances the rollout according to the deployment and the reports of the callers. Call it about twice a second. */
  turn(around: Surroundings): void {
    const { deployment, stored, pauseMs, nowMs } = around;
    if (this.#phase === "ended") return;
    this.#followDeployment(deployment, stored, nowMs);
    const isShifting = this.#phase === "shifting" || this.#isReturning;
    const view = this.callers.view(this.#state.canaryPercent, isShifting ? around.unreachable() : [], pauseMs, nowMs);
    const isListening = this.#isListening(view, nowMs);
    this.#isUncalled = this.#phase === "shifting" && !isListening && view.count === 0;
    if (!isListening) {
      this.#state = { ...this.#state, callers: view.count, acknowledged: view.count - view.behind.length };
      this.#observe(view, around);
    }
    this.#publish(around);
    this.#describe(view, stored);
  }

  /**
   * Returns the update to write to the log, if one is due. Decisions are written at once, and figures that are only
   * displayed at most every `refreshMs`.
   */
  update(stored: DeploymentState, refreshMs: number, nowMs: number): Update | undefined {
    const { plan: _plan, ...rest } = this.#canary.state;
    const known = { phase: this.#phase, step: rest.gate ?? rest.step, checkpoint: JSON.stringify(rest) };
    const [progressive, before] = [{ ...this.#state, ...known, failure: this.#failure }, this.#written];
    const isDecision = (["phase", "canaryPercent", "checkpoint"] as const).some(
      (key) => progressive[key] !== before[key],
    );
    const isDue = nowMs - this.#writtenAtMs >= refreshMs && JSON.stringify(progressive) !== JSON.stringify(before);
    if (!isDecision && !isDue && this.#notices.length === 0) return undefined;
    [this.#written, this.#writtenAtMs] = [progressive, nowMs];
    return { group: this.#group.name, progressive, ...this.#sizes(stored) };
  }

  /** Returns the events for webhooks and the further checks to start. Call it after the update has been written. */
  takeEffects(): { readonly notices: readonly Notice[]; readonly checks: readonly CheckRun[] } {
    return { notices: this.#notices.splice(0), checks: this.#checks.splice(0) };
  }

  get #phase(): ProgressivePhase {
    const { phase } = this.#canary.state;
    if (phase === "ended" || phase === "withdrawing" || phase === "stranded") return phase;
    if (phase === "starting" || this.#state.canaryPercent < this.#canary.wantedPercent) return "preparing";
    return phase === "settling" ? this.#stage : phase;
  }

  get #failure(): string {
    const { ending } = this.#canary.state;
    if (!ending || ending.outcome === "promoted") return "";
    return ending.outcome === "aborted"
      ? "Deployment was aborted"
      : `Failed due to ${this.plan.service}: ${ending.reason}`;
  }

  /** The callers that the previous leader knew are awaited for as long as it would have remembered them. */
  #isListening({ count }: CallersView, nowMs: number): boolean {
    const isIncomplete = count < this.#state.callers;
    if (nowMs < this.#listeningUntilMs + (isIncomplete ? FORGET_MS : 0)) return true;
    this.#listeningUntilMs = -Infinity;
    return false;
  }

  get #isReturning(): boolean {
    return this.#phase === "withdrawing" || this.#phase === "stranded";
  }

  get #mayWithdraw(): boolean {
    return this.#failure === "" && this.#stage !== "retiring" && this.#phase !== "ended";
  }

  #sizes({ desiredCanaries, desiredBaselines }: DeploymentState): ReturnType<typeof trialSizesAt> {
    if (this.#failure !== "") return { desiredCanaries, desiredBaselines };
    const { step, phase } = this.#canary.state;
    const sizes = trialSizesAt(this.#group, this.plan.steps[step] ?? 100);
    // The baseline keeps its previous share until the callers have acknowledged the new one, so it must not shrink yet.
    if (phase !== "shifting") return sizes;
    return { ...sizes, desiredBaselines: Math.max(sizes.desiredBaselines, desiredBaselines) };
  }

  #isReady(stored: DeploymentState): boolean {
    const sizes = this.#sizes(stored);
    return sizes.desiredCanaries === stored.desiredCanaries && hasTrialInstances({ ...stored, ...sizes });
  }

  #followDeployment(deployment: Deployment, stored: DeploymentState, nowMs: number): void {
    if (stored.unhealthyAllocs > 0) this.withdraw("rolled-back", "a canary has failed or is unhealthy", nowMs);
    const other = progressiveStatesOf(deployment).find(({ failure }) => failure !== "");
    if (other) this.withdraw("rolled-back", `the new version of ${other.service} has failed`, nowMs);
    const { ending, pausedSinceMs } = this.#canary.state;
    const isPaused = deployment.status === "paused";
    if (!ending && isPaused !== (pausedSinceMs !== undefined))
      this.take({ type: "command", command: isPaused ? "pause" : "resume" }, nowMs);
  }

  #observe(view: CallersView, around: Surroundings): void {
    const { stored, nowMs } = around;
    this.#watchEndpoints(view, stored, nowMs);
    // Until lower shares are published, the view describes the acknowledgements of the previous ones.
    if (this.#phase === "preparing" || this.#state.canaryPercent > this.#canary.wantedPercent) return;
    if (this.#isReturning && view.count === 0) return this.take({ type: "settled", statement: "" }, nowMs);
    this.take({ type: "observed", callers: view.readings }, nowMs);
    if (this.#phase === this.#stage) this.#handOver(view, around);
  }

  /**
   * Ends the rollout if the checks of all canaries fail for a whole interval. There is no hurry, because the callers
   * send no requests to a subset without healthy instances. If the old version fails too, the cause lies elsewhere.
   */
  #watchEndpoints({ seen }: CallersView, stored: DeploymentState, nowMs: number): void {
    const isUnseen = seen?.healthyCanaries === 0 && seen.healthyOthers > 0 && !seen.isOutdated;
    const matters = isUnseen && this.#state.canaryPercent > 0 && this.#isReady(stored);
    this.#unseenSinceMs = matters ? (this.#unseenSinceMs ?? nowMs) : undefined;
    if (nowMs - (this.#unseenSinceMs ?? nowMs) >= this.plan.intervalMs)
      this.withdraw("rolled-back", "no caller sees a healthy instance of the new version", nowMs);
  }

  /**
   * Replaces the old version in three stages, so that every caller always has healthy instances. First the canaries
   * become visible to all callers. Then the old instances stop. The split ends when no caller sees them any more.
   */
  #handOver({ seen }: CallersView, { deployment, stored, nowMs }: Surroundings): void {
    if (seen?.isOutdated) this.#stageSinceMs = nowMs;
    const waitedMs = nowMs - this.#stageSinceMs;
    const enter = (stage: Stage): void => void ([this.#stage, this.#stageSinceMs] = [stage, nowMs]);
    if (this.#stage === "retiring") {
      if (!seen?.healthyOthers || waitedMs >= RETIRING_MS) this.take({ type: "settled", statement: "" }, nowMs);
    } else if (!mayPromote(deployment) || !this.#isReady(stored)) this.#stageSinceMs = nowMs;
    else if (this.#stage === "passed") enter("admitting");
    else if (!seen || (seen.hiddenCanaries === 0 && seen.healthyCanaries > 0 && !seen.isOutdated)) enter("retiring");
    else if (waitedMs >= Math.max(this.plan.maxHoldMs, RETIRING_MS))
      this.withdraw("rolled-back", "the nodes of the canaries have not registered them for all callers", nowMs);
  }

  /** Lowers the share of the canaries at once, and raises it only when the instances for it are healthy. */
  #publish({ deployment, stored, nowMs }: Surroundings): void {
    if (this.#phase === "preparing") {
      if (!this.#isReady(stored) || deployment.status === "paused") return;
      this.take({ type: "prepared" }, nowMs);
    } else if (this.#canary.wantedPercent > this.#state.canaryPercent) return;
    const { wantedPercent: canaryPercent, state } = this.#canary;
    if (canaryPercent === this.#state.canaryPercent) return;
    const text = `${this.plan.from}=${Number((100 - canaryPercent).toFixed(2))} ${this.plan.to}=${canaryPercent}`;
    this.#notices.push({ kind: "weights", step: state.step, canaryPercent, text });
    this.#state = { ...this.#state, canaryPercent, acknowledged: 0 };
  }

  /** Updates the figures and says what the rollout waits for. */
  #describe({ count, behind }: CallersView, stored: DeploymentState): void {
    const { desiredCanaries, desiredBaselines } = this.#sizes(stored);
    const { service, maxHoldMs } = this.plan;
    const { gate = 0, pausedSinceMs } = this.#canary.state;
    const preparing = `waiting for healthy instances: ${desiredCanaries} of the new version, ${desiredBaselines} of the baseline`;
    const lacking = `${preparing}; \`drover job why\` says what holds them up, and \`drover deployment abort\` gives up`;
    const messages: Partial<Record<ProgressivePhase, string>> = {
      preparing,
      shifting:
        count === 0
          ? `no proxy calls ${service}, so the step fails after ${maxHoldMs / 1000} s (max_hold) unless \`${this.#skipping}\` passes it; callers of other namespaces count only if caller_namespaces lists them`
          : `waiting for ${behind[0] ?? "the callers"} to acknowledge the shares`,
      ...(pausedSinceMs === undefined && {
        waiting: `waiting: for approval before ${this.plan.steps[gate]} %: ${this.#approval}`,
      }),
      passed: "every step has passed; the old version stays until all groups and regions are ready",
      admitting: "the canaries are becoming visible to all callers",
      ...(stored.healthyAllocs < desiredCanaries && { passed: lacking, admitting: lacking }),
      retiring: "the canaries have been promoted, and the old instances are stopping",
    };
    const { steps, message } = this.#state;
    const isLive = this.#phase === "measuring";
    this.#state = {
      ...this.#state,
      message: messages[this.#phase] ?? message,
      steps: isLive ? withSamples(steps ?? [], this.#canary.state.step, this.#canary.counted) : steps,
    };
  }
}

/** The old version stays until nothing else can fail the deployment: neither another group nor another region. */
function mayPromote({ status, isMultiregion, taskGroups }: Deployment): boolean {
  const isDone = (state: DeploymentState): boolean =>
    state.progressive
      ? hasPassedSteps(state.progressive)
      : !isCanarying(state) && state.healthyAllocs >= state.desiredTotal;
  return status === (isMultiregion ? "unblocking" : "running") && Object.values(taskGroups ?? {}).every(isDone);
}
