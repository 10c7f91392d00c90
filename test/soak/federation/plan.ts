import type { DistantRegion } from "#test/support";
import { oneOf, someOf } from "../region/choices.ts";
import type { Testbed } from "./testbed.ts";

/** A run has four phases: the submission, and the turns of the three regions. */
const PHASES = 4;
/**
 * The maximum delay before a cut or a kill. A submission and the handover of a turn each take about three round trips,
 * so the fault can hit at any point in them.
 */
const STRIKE_DELAY_MAX_MS = 400;
const SILENT_KILL_EVERY = 5;
const FAILURE_EVERY = 5;
const LONG_CUT_EVERY = 25;

const submissions = ["cut amid it", "twice", "rivals"] as const;

export interface Kill {
  readonly region: DistantRegion;
  readonly isSilent: boolean;
  /** The kill follows either the cut or the healing, after this delay. */
  readonly after: "cut" | "healing";
  readonly delayMs: number;
}

export interface Phase {
  readonly away: DistantRegion;
  /** Whether the cut lasts until gossip considers the servers on its other side failed. */
  readonly isLong: boolean;
  readonly kills: readonly Kill[];
}

/** Everything that the seed chooses for one run. */
export interface Plan {
  readonly order: readonly DistantRegion[];
  readonly coordinator: DistantRegion;
  readonly submission: (typeof submissions)[number];
  /** The time from the submission to the cut, if the submission is of the kind `cut amid it`. */
  readonly cutDelayMs: number;
  /** The region whose tasks are unhealthy. The rollout ends with its turn. */
  readonly failing: DistantRegion | undefined;
  readonly phases: readonly Phase[];
}

/** Draws the plan of a round. The first round has no slow faults, because CI runs only that round. */
export function planOf({ random, regions }: Testbed, round: number): Plan {
  const order = someOf(random, regions, regions.length);
  const failingTurn = round % FAILURE_EVERY === 3 ? random.below(order.length) : undefined;
  const count = failingTurn === undefined ? PHASES : failingTurn + 2;
  const silent = round % SILENT_KILL_EVERY === 2 ? oneOf(random, regions) : undefined;
  const longPhase = round % LONG_CUT_EVERY === 4 ? random.below(count) : undefined;
  const submission = oneOf(random, submissions);
  const kills = regions.map((region) => {
    const phase = random.below(count);
    // Rivals are submitted right after the healing, so no leader is killed then. A rival whose answer is lost would
    // submit again, and its tasks could then legitimately start a second time.
    const after = phase === 0 && submission === "rivals" ? "cut" : oneOf(random, ["cut", "healing"] as const);
    return { region, isSilent: region === silent, phase, after, delayMs: random.below(STRIKE_DELAY_MAX_MS) };
  });
  return {
    order,
    coordinator: oneOf(random, regions),
    submission,
    cutDelayMs: random.below(STRIKE_DELAY_MAX_MS),
    failing: failingTurn === undefined ? undefined : order[failingTurn],
    phases: Array.from({ length: count }, (_, phase) => ({
      away: oneOf(random, regions),
      isLong: phase === longPhase,
      kills: kills.filter((kill) => kill.phase === phase),
    })),
  };
}
