import { ownMember, unreachable } from "#core/base";
import type { CanaryCommand, CanaryEffect, CanaryEvent, Notice } from "./exchange.ts";
import { CheckRounds, type CheckRun } from "./further.ts";
import type { NoticeKind } from "./notices.ts";
import type { CheckOutcome, Verdict } from "./outcome.ts";
import { referencesAfter } from "./reference.ts";
import type { CanaryState, CanaryOutcome, Phase } from "./state.ts";
import { testerText } from "./testers.ts";
import { isOnlyNewServing, troubleOf } from "./trouble.ts";
import { checkStep, type StepCheck } from "./verdict.ts";
import { type CallerReading, emptyTally, Window } from "./window.ts";

/** The callers' proxies have this long to apply new shares, not counting the time in which Consul is unreachable. */
const APPLY_MS = 30_000;
/**
 * While a canary waits for approval, its counts start again from zero after this time, so that old requests do not hide
 * new errors.
 */
const GUARD_WINDOW_MS = 3_600_000;

interface CanaryOptions {
  /** The time that the callers have to apply the shares of a step. */
  readonly applyMs: number;
  /** The command with which a person approves a step. */
  readonly approval: string;
}

/**
 * One rollout. The owner of this object passes in events with the current time and carries out the returned effects in
 * order. `state` is all that another process needs to continue the rollout; store it before carrying out the effects,
 * so that a decision survives the process that made it.
 */
export class Canary {
  #state: CanaryState;
  #callers: readonly CallerReading[] = [];
  #window = new Window(emptyTally);
  #windowSinceMs = 0;
  /** The time at which Consul last became reachable again, or 0 if it was never unreachable. */
  #reconnectedMs = 0;
  #nextCheckMs = 0;
  #lastCheck: StepCheck | undefined;
  /** Whether the last check of this window passed. The step also needs the further checks of the plan to pass. */
  #hasPassed = false;
  readonly #rounds: CheckRounds;
  readonly #options: CanaryOptions;
  #effects: CanaryEffect[] = [];
  #nowMs = 0;

  constructor(state: CanaryState, options?: CanaryOptions) {
    this.#options = options ?? { applyMs: APPLY_MS, approval: `mesh canary approve ${state.plan.service}` };
    this.#state = state;
    this.#rounds = new CheckRounds(state.plan.checks, state.plan.intervalMs);
  }

  get state(): CanaryState {
    return this.#state;
  }

  /** The last check of the current step, or undefined before the first one. */
  get lastCheck(): StepCheck | undefined {
    return this.#lastCheck;
  }

  /** The requests that were counted in the current window. */
  get counted(): Pick<Window, "canary" | "stable" | "callers"> {
    return this.#window;
  }

  /** The share of traffic, in per cent, that the new version should have now. */
  get wantedPercent(): number {
    const { phase, plan, step, ending, gate } = this.#state;
    if (phase === "starting" || phase === "withdrawing" || gate === 0) return 0;
    if (phase === "ended") return ending?.outcome === "promoted" ? 100 : 0;
    return plan.steps[step] ?? 0;
  }

  /** The time of the next check, or undefined while no check is planned. */
  get nextCheckMs(): number | undefined {
    return this.#isCounting && !this.#isPaused ? this.#nextCheckMs : undefined;
  }

  /** Returns the latest outcome of the further check `name` in this window. */
  lastOutcome(name: string): CheckOutcome | undefined {
    return this.#rounds.latest(name);
  }

  take(event: CanaryEvent, nowMs: number): readonly CanaryEffect[] {
    this.#nowMs = nowMs;
    this.#effects = [];
    switch (event.type) {
      case "begin":
        this.#begin();
        break;
      case "observed":
        this.#observe(event.callers);
        break;
      case "reconnected":
        this.#reconnectedMs = this.#nowMs;
        break;
      case "prepared":
        this.#state = { ...this.#state, phaseSinceMs: this.#nowMs };
        if (this.#state.phase === "starting") this.#goTo(0);
        break;
      case "withdraw":
        this.#withdraw(event.outcome, event.reason);
        break;
      case "command":
        this.#obey(event.command);
        break;
      case "checked":
        this.#takeOutcome(event, event.outcome);
        break;
      case "settled":
        this.#end(event.statement);
        break;
      default:
        unreachable(event);
    }
    return this.#effects;
  }

  #begin(): void {
    // The callers get the full time to apply the shares, even when another process has taken over.
    this.#state = { ...this.#state, phaseSinceMs: this.#nowMs };
    const { phase, plan } = this.#state;
    if (phase === "starting") {
      this.#notice("begun", `from ${plan.from} to ${plan.to} in steps of ${plan.steps.join(", ")} %`);
      this.#setWeights();
      this.#announceRoutes();
      return;
    }
    this.#notice("resumed-by-successor", `in phase ${phase}`);
    if (phase === "settling") this.#settle();
    else if (phase === "waiting") this.#stayWaiting();
    else if (phase === "withdrawing" || phase === "stranded") this.#setWeights();
    // It is unknown whether the shares were written, and the counts are lost, so the step starts again.
    else if (phase !== "ended") this.#enter("shifting");
  }

  #observe(callers: readonly CallerReading[]): void {
    const { phase } = this.#state;
    this.#callers = callers;
    if (phase === "ended" || phase === "settling") return;
    if (phase === "stranded") return this.#returnToStable();
    if (phase !== "withdrawing") {
      const trouble = troubleOf(callers, phase === "warming" || phase === "waiting" || this.#isCounting);
      if (trouble !== undefined) return this.#withdraw("rolled-back", trouble);
    }
    if (this.#isCounting) this.#measure(callers);
    else if (phase === "waiting") return;
    else if (phase === "warming") this.#warm(callers);
    else this.#awaitShares(callers);
  }

  #awaitShares(callers: readonly CallerReading[]): void {
    const { phase, step } = this.#state;
    const behind = callers.filter(({ appliedPercent }) => !isSame(appliedPercent, this.wantedPercent));
    const isApplied = callers.length > 0 && behind.length === 0;
    if (!isApplied && !this.#isLate) return;
    if (phase === "withdrawing") return this.#end(isApplied ? "" : "not every caller here has the shares yet");
    if (!isApplied) {
      const who =
        callers.length === 0 ? "no caller is measured" : `not applied by ${behind.map(({ id }) => id).join(", ")}`;
      return this.#withdraw("rolled-back", `the shares are not in force after ${this.#waitedText}: ${who}`);
    }
    this.#notice("applied", `${callers.length} of ${callers.length} callers`);
    if (phase !== "starting") return this.#enter("warming");
    // The new version has no share yet, so this is the last moment to find out that nothing would answer its requests.
    const trouble = troubleOf(callers, true);
    if (trouble !== undefined) return this.#withdraw("rolled-back", trouble);
    this.#goTo(step);
  }

  /**
   * Whether the callers took too long to apply the shares. The deadline restarts whenever Consul becomes reachable, but
   * a step waits no longer than `maxHoldMs` in total. A rollback waits without that limit.
   */
  get #isLate(): boolean {
    const { phase, phaseSinceMs, plan } = this.#state;
    const heldMs = phase === "withdrawing" ? 0 : this.#nowMs - phaseSinceMs;
    const reachableSinceMs = Math.max(phaseSinceMs, this.#reconnectedMs);
    const applyMs = phase === "withdrawing" ? APPLY_MS : this.#options.applyMs;
    return this.#nowMs - reachableSinceMs >= applyMs || heldMs >= Math.max(plan.maxHoldMs, APPLY_MS);
  }

  get #waitedText(): string {
    const { phaseSinceMs } = this.#state;
    if (this.#reconnectedMs <= phaseSinceMs) return `${this.#options.applyMs / 1000} s`;
    return `${Math.round((this.#nowMs - phaseSinceMs) / 1000)} s, in part without Consul`;
  }

  #warm(callers: readonly CallerReading[]): void {
    const { phaseSinceMs, plan, heldSinceMs } = this.#state;
    if (this.#isPaused || this.#nowMs - phaseSinceMs < plan.warmUpMs) return;
    this.#enter("measuring");
    this.#state = { ...this.#state, heldSinceMs: heldSinceMs ?? this.#nowMs };
    this.#openWindow(callers);
    this.#notice("measuring", `a check every ${plan.intervalMs / 1000} s`);
  }

  #openWindow(callers: readonly CallerReading[]): void {
    this.#window = new Window(this.#state.reference);
    this.#window.add(callers, this.#nowMs);
    this.#windowSinceMs = this.#nowMs;
    this.#hasPassed = false;
    this.#rounds.open(this.#nowMs);
    this.#nextCheckMs = this.#nowMs + this.#state.plan.intervalMs;
  }

  #measure(callers: readonly CallerReading[]): void {
    if (this.#isPaused) return;
    if (!this.#window.add(callers, this.#nowMs)) {
      this.#notice("window-discarded", "a proxy's counters started again from zero");
      this.#openWindow(callers);
    }
    for (const run of this.#rounds.due(this.#nowMs)) this.#effects.push({ type: "check", ...run });
    if (this.#nowMs >= this.#nextCheckMs) this.#check(callers);
    else this.#limitHold();
  }

  #check(callers: readonly CallerReading[]): void {
    const { plan, failedChecks } = this.#state;
    const check = checkStep(this.#window.callers, this.#state);
    const isNews = this.#isNews(this.#lastCheck?.verdict, check.verdict);
    this.#lastCheck = check;
    this.#nextCheckMs = this.#nowMs + plan.intervalMs;
    if (isNews) this.#notice("check", `${check.verdict}: ${check.reason}`, { check });
    this.#hasPassed = check.verdict === "pass";
    if (check.verdict !== "fail") return this.#tryAdvance(callers);
    this.#state = { ...this.#state, failedChecks: failedChecks + 1 };
    if (failedChecks + 1 > plan.failedChecks) return this.#withdraw("rolled-back", check.reason);
    this.#openWindow(callers);
  }

  /**
   * Takes the outcome of a further check. A single failing check can end the rollout, but a step passes only when all
   * checks have passed.
   */
  #takeOutcome(run: CheckRun, outcome: CheckOutcome): void {
    if (!this.#isCounting || this.#isPaused) return;
    const { name } = run;
    const before = this.#rounds.latest(name)?.verdict;
    const check = this.#rounds.take(run, outcome);
    if (!check) return;
    const { failedChecks } = check;
    if (this.#isNews(before, outcome.verdict))
      this.#notice("further-check", `${name}: ${outcome.verdict}: ${outcome.reason}`, {
        further: { name, ...outcome },
      });
    if (outcome.verdict !== "fail") return this.#tryAdvance();
    const failures = (ownMember(this.#state.furtherFailures, name) ?? 0) + 1;
    this.#state = { ...this.#state, furtherFailures: { ...this.#state.furtherFailures, [name]: failures } };
    if (failures > failedChecks) this.#withdraw("rolled-back", `the check ${name}: ${outcome.reason}`);
  }

  #tryAdvance(callers: readonly CallerReading[] = []): void {
    const isPassed = this.#hasPassed && this.#rounds.missing === undefined;
    if (this.#state.phase === "waiting") return this.#guard(callers);
    if (isPassed) return this.#advance();
    this.#limitHold();
  }

  /** Starts a new window if the current one has been open for too long during the wait for approval. */
  #guard(callers: readonly CallerReading[]): void {
    if (this.#nowMs - this.#windowSinceMs >= GUARD_WINDOW_MS) this.#openWindow(callers);
  }

  /** Whether a verdict is worth a notice. While a canary waits for approval, only changed verdicts are reported. */
  #isNews(before: Verdict | undefined, now: Verdict): boolean {
    return this.#state.phase !== "waiting" || before !== now;
  }

  /** Rolls back a step that stays inconclusive for too long. */
  #limitHold(): void {
    const { heldSinceMs, plan } = this.#state;
    if (heldSinceMs === undefined || this.#nowMs - heldSinceMs < plan.maxHoldMs) return;
    const found = (this.#hasPassed ? this.#rounds.missing : this.#lastCheck?.reason) ?? "not measured";
    this.#withdraw("rolled-back", `still inconclusive after ${plan.maxHoldMs / 1000} s: ${found}`);
  }

  #advance(): void {
    const { step, plan } = this.#state;
    this.#state = { ...this.#state, ...referencesAfter(this.#state, this.#window.callers) };
    if (step + 1 < plan.steps.length) return this.#goTo(step + 1);
    const reason = `${plan.to} has passed every step`;
    this.#state = { ...this.#state, ending: { outcome: "promoted", reason } };
    this.#enter("settling");
    this.#settle();
  }

  /**
   * Starts the clean-up after a promotion. The routes for testers and mirroring are removed first, because they refer
   * to the subsets that the clean-up changes.
   */
  #settle(): void {
    this.#setRoutes();
    this.#effects.push({ type: "settle" });
  }

  /** Begins a step, or waits for an approval if the plan requires one for this step. */
  #goTo(step: number): void {
    const { plan } = this.#state;
    const percent = plan.steps[step] ?? 0;
    if (!plan.gates.includes(percent)) return this.#shiftTo(step);
    this.#state = { ...this.#state, gate: step, heldSinceMs: undefined };
    this.#enter("waiting");
    this.#openWindow([]);
    this.#notice("waiting", `for approval before ${percent} %: ${this.#options.approval}`);
  }

  /**
   * Continues to wait for approval after another process has taken over. The shares stay those of the previous step.
   */
  #stayWaiting(): void {
    this.#setWeights();
    this.#openWindow([]);
  }

  #shiftTo(step: number): void {
    this.#lastCheck = undefined;
    this.#window = new Window(emptyTally);
    this.#state = { ...this.#state, step, gate: undefined, heldSinceMs: undefined };
    this.#enter("shifting");
  }

  #enter(phase: Phase): void {
    this.#state = { ...this.#state, phase, phaseSinceMs: this.#nowMs };
    if (phase === "shifting" || phase === "withdrawing") this.#setWeights();
  }

  #setWeights(): void {
    const { from, to } = this.#state.plan;
    const canaryPercent = this.wantedPercent;
    const rest = Number((100 - canaryPercent).toFixed(2));
    this.#notice("weights", `${from}=${rest} ${to}=${canaryPercent}`);
    this.#effects.push({ type: "weights", canaryPercent });
    this.#setRoutes();
  }

  /**
   * Sets the routes for testers and mirrored requests. Testers reach the new version until the rollout ends. Requests
   * are mirrored until the new version gets all requests anyway.
   */
  #setRoutes(): void {
    const { phase, plan } = this.#state;
    if (plan.testers.length === 0 && plan.mirrorPercent === undefined) return;
    const isOn = phase !== "withdrawing" && phase !== "settling" && phase !== "ended";
    const mirror = isOn && plan.mirrorPercent !== undefined && this.wantedPercent < 100;
    this.#effects.push({ type: "routes", testers: isOn && plan.testers.length > 0, mirror });
  }

  #announceRoutes(): void {
    const { testers, mirrorPercent, to } = this.#state.plan;
    const said = [
      testers.length > 0 && `requests with ${testers.map(testerText).join(" or ")} go to ${to}`,
      mirrorPercent !== undefined && `${mirrorPercent} % of the others are mirrored to ${to}`,
    ].filter((text) => text !== false);
    if (said.length > 0) this.#notice("routes", said.join("; "));
  }

  #withdraw(outcome: CanaryOutcome, reason: string): void {
    const isStranded = this.#isStranded;
    this.#state = { ...this.#state, ending: { outcome, reason }, pausedSinceMs: undefined, gate: undefined };
    if (isStranded) {
      this.#notice("withdrawing", `${reason}; ${this.#strandedText}`);
      return this.#enter("stranded");
    }
    this.#notice("withdrawing", reason);
    this.#enter("withdrawing");
  }

  #returnToStable(): void {
    if (this.#callers.length > 0 && !this.#isStranded) this.#enter("withdrawing");
  }

  /**
   * Whether a rollback would make requests fail, because the new version gets traffic and stable has no healthy
   * endpoint.
   */
  get #isStranded(): boolean {
    return this.wantedPercent > 0 && isOnlyNewServing(this.#callers);
  }

  get #strandedText(): string {
    return `${this.#state.plan.from} has no healthy endpoint, so the shares stay until it has one`;
  }

  #obey(command: CanaryCommand): void {
    const { phase } = this.#state;
    if (phase === "stranded") return this.#notice("ignored", `${command}: ${this.#strandedText}`);
    if (phase === "withdrawing" || phase === "settling" || phase === "ended")
      return this.#notice("ignored", `${command}: too late in the phase ${phase}`);
    if (command === "abort") return this.#withdraw("aborted", "aborted by command");
    if (command === "skip") return this.#skip();
    if (command === "approve") return this.#approve();
    if (command === "pause") return this.#pause();
    if (command === "resume") return this.#resume();
    unreachable(command);
  }

  #skip(): void {
    if (this.#state.phase === "starting") return this.#notice("ignored", "skip: no step has begun");
    if (this.#state.phase === "waiting") return this.#notice("ignored", "skip: the canary waits for approval");
    this.#resume();
    this.#notice("skipped", "this step counts as passed, by command");
    this.#advance();
  }

  #approve(): void {
    const { gate, plan } = this.#state;
    if (gate === undefined) return this.#notice("ignored", "approve: nothing waits for approval");
    this.#resume();
    this.#notice("approved", `${plan.steps[gate]} %`);
    this.#shiftTo(gate);
  }

  #pause(): void {
    if (this.#isPaused) return;
    this.#state = { ...this.#state, pausedSinceMs: this.#nowMs };
    this.#notice("paused", "the shares stay as they are; serious problems still end the canary");
  }

  /** Ends a pause. Requests that were counted during the pause are not judged, so a new window begins. */
  #resume(): void {
    const { pausedSinceMs, heldSinceMs } = this.#state;
    if (pausedSinceMs === undefined) return;
    const moved = heldSinceMs === undefined ? undefined : heldSinceMs + this.#nowMs - pausedSinceMs;
    this.#state = { ...this.#state, pausedSinceMs: undefined, heldSinceMs: moved };
    if (this.#isCounting) this.#openWindow([]);
    this.#notice("resumed", "");
  }

  #end(statement: string): void {
    const { ending, phase } = this.#state;
    if (phase === "ended" || ending === undefined) return;
    const reason = statement === "" ? ending.reason : `${ending.reason}; ${statement}`;
    this.#state = { ...this.#state, ending: { ...ending, reason } };
    this.#enter("ended");
    this.#notice("ended", `${ending.outcome}: ${reason}`);
    this.#effects.push({ type: "end", outcome: ending.outcome, reason });
  }

  get #isPaused(): boolean {
    return this.#state.pausedSinceMs !== undefined;
  }

  /**
   * Whether requests are being counted and judged. That includes the time in which a canary waits for approval with a
   * share of the traffic; only before the first step is there nothing to count.
   */
  get #isCounting(): boolean {
    const { phase, gate } = this.#state;
    return phase === "measuring" || (phase === "waiting" && gate !== 0);
  }

  #notice(kind: NoticeKind, text: string, found: Pick<Notice, "check" | "further"> = {}): void {
    const { step } = this.#state;
    const canaryPercent = this.wantedPercent;
    this.#effects.push({ type: "notice", notice: { kind, step, canaryPercent, text, ...found } });
  }
}

/** Compares two shares, which are multiples of 0.01 %. */
function isSame(applied: number | undefined, wanted: number): boolean {
  return applied !== undefined && Math.abs(applied - wanted) < 0.005;
}
