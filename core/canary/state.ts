import { err, ok, type Result } from "#core/base";
import { noExtras } from "./extras.ts";
import { type CanaryPlan, checkCanaryPlan } from "./plan.ts";
import { emptyTally, type Tally } from "./window.ts";

/**
 * The phases of a rollout:
 * - `starting`: the subsets are new, but stable still gets all requests.
 * - `shifting`: the shares of a step are written, but not every caller has applied them yet.
 * - `warming`: the shares are in force, but nothing is measured yet.
 * - `measuring`: requests are counted and judged.
 * - `waiting`: the next step needs an approval; the shares are still those of the step before.
 * - `stranded`: the rollout has failed, but stable has no healthy endpoint. The shares stay until it has one.
 * - `withdrawing`: stable gets all requests again, and the callers have yet to apply that.
 * - `settling`: the new version is promoted, and Consul's entries are cleaned up.
 * - `ended`: nothing is left to do.
 */
export type Phase =
  | "starting"
  | "shifting"
  | "warming"
  | "measuring"
  | "waiting"
  | "stranded"
  | "withdrawing"
  | "settling"
  | "ended";

export type CanaryOutcome = "promoted" | "rolled-back" | "aborted";

export interface ErrorCount {
  readonly completed: number;
  readonly errors: number;
}

/**
 * The stored state of a rollout, from which another process can continue. That process measures the current step
 * again.
 */
export interface CanaryState {
  readonly format: 2;
  readonly plan: CanaryPlan;
  readonly phase: Phase;
  /** The index of the current step in the plan's steps. */
  readonly step: number;
  readonly phaseSinceMs: number;
  /** The time at which the step was first measured. After a pause it is moved forward by the length of the pause. */
  readonly heldSinceMs: number | undefined;
  /** The number of checks that have failed so far. The plan's `failedChecks` is the number that may fail. */
  readonly failedChecks: number;
  /** The number of failed runs of each further check, by its name. */
  readonly furtherFailures: Readonly<Record<string, number>>;
  /** The index of the step that waits for approval. */
  readonly gate: number | undefined;
  readonly pausedSinceMs: number | undefined;
  /** The requests to stable in earlier steps, for comparison. */
  readonly reference: Tally;
  /** The requests to stable in earlier steps for each caller, by its ID. */
  readonly callerReferences: Readonly<Record<string, ErrorCount>>;
  /**
   * The outcome of the rollout and its reason. They are set when the rollout enters the phase `stranded`,
   * `withdrawing` or `settling`.
   */
  readonly ending: { readonly outcome: CanaryOutcome; readonly reason: string } | undefined;
}

export function startState(plan: CanaryPlan, nowMs: number): CanaryState {
  return {
    format: 2,
    plan,
    phase: "starting",
    step: 0,
    phaseSinceMs: nowMs,
    heldSinceMs: undefined,
    failedChecks: 0,
    furtherFailures: {},
    gate: undefined,
    pausedSinceMs: undefined,
    reference: emptyTally,
    callerReferences: {},
    ending: undefined,
  };
}

/**
 * Reads a state from its JSON. Format 1, which had no further checks, gates, testers or webhooks, is still read.
 * Anything else is refused.
 */
export function parseState(text: string): Result<CanaryState> {
  try {
    const stored = JSON.parse(text) as Omit<CanaryState, "format"> & { readonly format: number };
    const plan = { ...noExtras, ...stored.plan };
    const state: CanaryState = {
      ...stored,
      format: 2,
      plan,
      furtherFailures: stored.furtherFailures ?? {},
      reference: { ...emptyTally, ...stored.reference },
      callerReferences: stored.callerReferences ?? {},
    };
    const isKnown = stored.format === 1 || stored.format === 2;
    if (isKnown && isStepOf(plan, state.step) && isGateOf(state) && checkCanaryPlan(plan).ok) return ok(state);
  } catch {
    // Text that is not JSON is reported below, like JSON that is not a valid state.
  }
  return err("corrupt", "the stored text is not the state of a canary");
}

function isStepOf({ steps }: CanaryPlan, step: number | undefined): boolean {
  return step !== undefined && Number.isInteger(step) && step >= 0 && step < steps.length;
}

function isGateOf({ phase, plan, gate }: CanaryState): boolean {
  return phase !== "waiting" || isStepOf(plan, gate);
}
