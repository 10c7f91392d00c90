import { err, type Failure, ok, type Result } from "#core/base";
import {
  Canary,
  type CanaryCommand,
  type CanaryEffect,
  type CanaryEvent,
  type CanaryState,
  type CallerReading,
  type Notice,
  type CanaryOutcome,
} from "#core/canary";
import type { MeshContext } from "#mesh/local";
import type { CheckRunner } from "./check-runner.ts";
import { readCallers } from "./readings.ts";
import type { CanaryRecord } from "./record.ts";
import type { ShareWriter } from "./shares.ts";
import type { WantedRoutes } from "./side-routes.ts";

/** The current state of a canary, for display. */
export interface CanaryView {
  readonly canary: Canary;
  readonly callers: readonly CallerReading[];
  /** The share of the new version that this process last wrote to Consul, or undefined before the first write. */
  readonly writtenPercent: number | undefined;
  readonly nowMs: number;
}

export interface CanaryWatcher {
  notice(notice: Notice, nowMs: number): void;
  /** Receives the current state each time the callers are polled, about twice a second. */
  view(view: CanaryView): void;
  /** Receives messages about the controller itself, such as a lost connection to Consul. */
  remark(text: string): void;
}

export interface CanaryEnd {
  readonly outcome: CanaryOutcome;
  readonly reason: string;
}

export interface ControllerOptions {
  readonly context: MeshContext;
  readonly root: string;
  readonly record: CanaryRecord;
  readonly shares: ShareWriter;
  readonly sideRoutes: { set(wanted: WantedRoutes): Promise<Result<void>> };
  readonly checks: CheckRunner;
  readonly watcher: CanaryWatcher;
  /** Commands from this terminal, oldest first. The controller removes them from the front. */
  readonly inbox: CanaryCommand[];
}

const TURN_MS = 500;
const RENEW_MS = 3_000;
const RETRY_MS = 500;

/** Carries out the decisions of a `Canary` for as long as this process holds the canary's lock in Consul. */
export class CanaryController {
  readonly #options: ControllerOptions;
  readonly #canary: Canary;
  #stored: CanaryState | undefined;
  #renewedMs: number;
  #isCutOff = false;
  /** Whether Consul was unreachable at any time since the callers were last observed. */
  #wasCutOff = false;
  #end: CanaryEnd | undefined;

  constructor(state: CanaryState, options: ControllerOptions) {
    this.#canary = new Canary(state);
    this.#options = options;
    this.#renewedMs = options.context.clock.monotonicMs();
  }

  /**
   * Drives the rollout and resolves with its outcome. Resolves with undefined if the lock was lost; the stored state
   * must then be read again, because another process may have changed it.
   */
  async run(): Promise<Result<CanaryEnd | undefined>> {
    const begun = await this.#take({ type: "begin" });
    if (!begun.ok) return this.#lostOr(begun.failure);
    while (this.#end === undefined) {
      const turned = await this.#turn();
      if (!turned.ok) return this.#lostOr(turned.failure);
      if (this.#end === undefined) await this.#pause(TURN_MS);
    }
    return ok(this.#end);
  }

  /**
   * Performs one turn of the control loop: it renews the lock, handles a command and any finished checks, and polls the
   * callers. While Consul is unreachable the turn waits, so nothing is decided and the shares stay as they are.
   */
  async #turn(): Promise<Result<void>> {
    const renewed = await this.#renew();
    if (!renewed.ok) return renewed;
    const command = await this.#nextCommand();
    if (!command.ok) return command;
    if (command.value !== undefined) {
      const obeyed = await this.#take({ type: "command", command: command.value });
      if (!obeyed.ok) return obeyed;
    }
    for (const checked of this.#options.checks.ended()) {
      const taken = await this.#take(checked);
      if (!taken.ok) return taken;
    }
    if (this.#end !== undefined) return ok(undefined);
    return this.#observe();
  }

  async #observe(): Promise<Result<void>> {
    const { from, to, service } = this.#canary.state.plan;
    const callers = await readCallers(this.#options.root, { service, from, to });
    if (this.#wasCutOff) {
      this.#wasCutOff = false;
      const told = await this.#take({ type: "reconnected" });
      if (!told.ok) return told;
    }
    const taken = await this.#take({ type: "observed", callers });
    const { watcher, context, shares } = this.#options;
    const { canaryPercent: writtenPercent } = shares;
    watcher.view({ canary: this.#canary, callers, writtenPercent, nowMs: context.clock.nowMs() });
    return taken;
  }

  async #renew(): Promise<Result<void>> {
    const nowMs = this.#options.context.clock.monotonicMs();
    if (nowMs - this.#renewedMs < RENEW_MS) return ok(undefined);
    const renewed = await this.#withRetries(() => this.#options.record.renew());
    if (renewed.ok) this.#renewedMs = nowMs;
    return renewed;
  }

  async #nextCommand(): Promise<Result<CanaryCommand | undefined>> {
    const own = this.#options.inbox.shift();
    if (own !== undefined) return ok(own);
    const asked = await this.#withRetries(() => this.#options.record.pendingCommand());
    if (!asked.ok || asked.value === undefined) return asked;
    const forgotten = await this.#withRetries(() => this.#options.record.clearCommand());
    return forgotten.ok ? asked : forgotten;
  }

  /**
   * Passes an event to the canary and carries out the effects. The new state is stored first, so that the decision is
   * kept if this process dies.
   */
  async #take(event: CanaryEvent): Promise<Result<void>> {
    const { clock } = this.#options.context;
    const effects = this.#canary.take(event, clock.nowMs());
    const { state } = this.#canary;
    if (state !== this.#stored) {
      const written = await this.#withRetries(() => this.#options.record.write(state));
      if (!written.ok) return written;
      this.#stored = state;
    }
    for (const effect of effects) {
      const done = await this.#carryOut(effect);
      if (!done.ok) return done;
    }
    return ok(undefined);
  }

  async #carryOut(effect: CanaryEffect): Promise<Result<void>> {
    const { watcher, shares, sideRoutes, context } = this.#options;
    switch (effect.type) {
      case "notice":
        watcher.notice(effect.notice, context.clock.nowMs());
        return ok(undefined);
      case "weights":
        return this.#withRetries(() => shares.write(effect.canaryPercent));
      case "routes":
        return this.#withRetries(() => sideRoutes.set(effect));
      case "check":
        this.#options.checks.start(effect, this.#about());
        return ok(undefined);
      case "settle": {
        const settled = await this.#withRetries(() => shares.settle());
        return settled.ok ? this.#take({ type: "settled", statement: settled.value }) : settled;
      }
      case "end":
        this.#end = { outcome: effect.outcome, reason: effect.reason };
        return ok(undefined);
    }
  }

  /**
   * Repeats a call until Consul answers. The watcher is told once when Consul becomes unreachable, and once when it
   * answers again.
   */
  async #withRetries<T>(call: () => Promise<Result<T>>): Promise<Result<T>> {
    for (;;) {
      const done = await call();
      const isAway = !done.ok && (done.failure.code === "unavailable" || done.failure.code === "timeout");
      if (isAway !== this.#isCutOff) {
        this.#isCutOff = isAway;
        this.#wasCutOff = true;
        const { watcher } = this.#options;
        watcher.remark(
          isAway ? `nothing is changed until Consul answers: ${done.failure.message}` : "Consul answers again",
        );
      }
      if (!isAway) return done;
      await this.#pause(RETRY_MS);
    }
  }

  /**
   * Handles a failure that ends the control of the rollout. If only the lock was lost, another process may continue.
   * Any other failure, such as a splitter that somebody else changed, ends the rollout and leaves the shares alone.
   */
  async #lostOr(reason: Failure): Promise<Result<undefined>> {
    if (reason.code === "not_found" || reason.code === "cancelled") return ok(undefined);
    const { state } = this.#canary;
    if (state.phase === "ended") return err(reason.code, reason.message, reason);
    const ending = { outcome: "aborted", reason: reason.message } as const;
    // Leave the shares alone, since somebody else may have changed them, but remove the routes of this rollout.
    await this.#options.sideRoutes.set({ testers: false, mirror: false });
    await this.#options.record.write({ ...state, phase: "ended", ending });
    return err(reason.code, reason.message, reason);
  }

  /** Returns the environment variables for the program of a command check. They describe the rollout. */
  #about(): Readonly<Record<string, string>> {
    const { plan, step } = this.#canary.state;
    return {
      DROVER_CANARY_SERVICE: plan.service,
      DROVER_CANARY_FROM: plan.from,
      DROVER_CANARY_TO: plan.to,
      DROVER_CANARY_STEP: String(step + 1),
      DROVER_CANARY_PERCENT: String(this.#canary.wantedPercent),
    };
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.#options.context.timers.after(delayMs, resolve));
  }
}
