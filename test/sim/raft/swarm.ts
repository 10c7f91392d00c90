import { Prng } from "#core/base";
import { defaultLimits } from "#core/raft";

/** The kinds of faults in a Raft world. Each seed enables some of them. */
export const faultKinds = [
  "crash",
  "crash-all",
  "partition",
  "one-way",
  "bridge",
  "ring",
  "isolate-leader",
  "loss",
  "duplication",
  "reorder",
  "pause",
  "stall",
  "slow-disk",
  "clock",
  "transfer",
  "membership",
  "wipe",
  "damage",
  "disk-error",
  "disk-full",
  "corruption",
] as const;

export type FaultKind = (typeof faultKinds)[number];

/** The kind of world: plain, with membership changes, or with disk faults. */
export type Profile = "plain" | "membership" | "disk";

/**
 * A fault at a certain time. `rolls` are random numbers, drawn beforehand, that decide which server it hits and how.
 */
export interface Action {
  readonly atMs: number;
  readonly kind: FaultKind;
  readonly durationMs: number;
  readonly rolls: readonly number[];
}

/** The parameters and faults of one world. They are drawn from the seed before the world starts. */
export interface Swarm {
  readonly seed: number;
  readonly profile: Profile;
  readonly voters: number;
  readonly spares: number;
  readonly enabled: readonly FaultKind[];
  readonly actions: readonly Action[];
  /**
   * The time at which the phase with faults ends. With `endsWhenCounting`, the phase ends earlier, as soon as the run
   * has had enough events, writes and faults to count as a valid test (see docs/simulator.md).
   */
  readonly hostileMs: number;
  readonly endsWhenCounting: boolean;
  readonly delayMs: number;
  readonly jitterMs: number;
  readonly lossRate: number;
  readonly duplicationRate: number;
  readonly reorderRate: number;
  readonly corruptionRate: number;
  readonly syncMs: number;
  readonly proposeEveryMs: number;
  readonly readEveryMs: number;
  readonly isLeaderAimed: boolean;
  readonly snapshotEvery: number;
  readonly trailingEntries: number;
  /**
   * The memory limit for applied entries. If it is small, a leader drops entries that a follower still needs, and has
   * to take a snapshot on demand.
   */
  readonly appliedBytesMax: number;
  readonly appendBytesMax: number;
  readonly clockRates: readonly number[];
  /** Whether the code under test takes rare paths on purpose. */
  readonly hasBuggify: boolean;
}

const always: readonly FaultKind[] = ["crash", "loss"];
const optional: readonly FaultKind[] = [
  "crash-all",
  "partition",
  "one-way",
  "bridge",
  "ring",
  "isolate-leader",
  "duplication",
  "reorder",
  "pause",
  "stall",
  "slow-disk",
  "clock",
  "transfer",
];

/** The maximum duration of the phase with faults, even if the run does not yet count as a valid test. */
const HOSTILE_MS_MAX = 45_000;

export function drawSwarm(seed: number, profile: Profile): Swarm {
  const random = new Prng(seed * 3 + 1);
  const between = (low: number, high: number): number => low + random.fraction() * (high - low);
  const enabled = [...always, ...optional.filter(() => random.below(2) === 0)];
  if (profile === "membership") enabled.push("membership", ...(random.below(2) === 0 ? (["wipe"] as const) : []));
  if (profile === "disk")
    enabled.push("damage", ...(["disk-error", "disk-full"] as const).filter(() => random.below(2) === 0));
  if (seed % 11 === 7) enabled.push("corruption");
  const voters = random.below(3) === 0 ? 5 : random.below(4) === 0 ? 4 : 3;
  const spares = profile === "membership" ? 2 : 0;
  const hostileMs = HOSTILE_MS_MAX;
  const hasSnapshots = profile !== "plain" || random.below(4) === 0;
  return {
    seed,
    profile,
    voters,
    spares,
    enabled,
    actions: drawActions(random, enabled, hostileMs),
    hostileMs,
    endsWhenCounting: true,
    delayMs: between(0.2, 8),
    jitterMs: between(0.1, 20),
    lossRate: between(0.01, 0.2),
    duplicationRate: enabled.includes("duplication") ? between(0.01, 0.3) : 0,
    reorderRate: enabled.includes("reorder") ? between(0.01, 0.1) : 0,
    corruptionRate: enabled.includes("corruption") ? 0.01 : 0,
    syncMs: between(0.2, 15),
    proposeEveryMs: between(8, 20),
    readEveryMs: between(15, 60),
    isLeaderAimed: random.below(2) === 0,
    snapshotEvery: hasSnapshots ? 5 + random.below(40) : 0,
    trailingEntries: random.below(20),
    appliedBytesMax: seed % 7 === 5 ? 4 * 1024 : defaultLimits.appliedBytesMax,
    appendBytesMax: random.below(2) === 0 ? 256 * 1024 : 64 + random.below(400),
    clockRates: Array.from({ length: voters + spares }, () => (enabled.includes("clock") ? between(0.8, 1.25) : 1)),
    hasBuggify: random.below(2) === 0,
  };
}

/** Draws the faults. Each enabled kind gets its turn in every round, in random order. */
function drawActions(random: Prng, enabled: readonly FaultKind[], hostileMs: number): Action[] {
  const actions: Action[] = [];
  let round: FaultKind[] = [];
  for (let atMs = 600 + random.below(400); atMs < hostileMs; atMs += 80 + random.below(450)) {
    if (round.length === 0) round = shuffled(random, weighted(enabled));
    const kind = round.pop() as FaultKind;
    const rolls = Array.from({ length: 6 }, () => random.fraction());
    actions.push({ atMs, kind, durationMs: 30 + Math.round(random.fraction() ** 2 * 1_800), rolls });
  }
  return actions;
}

/** Membership changes are often refused, so they get four turns where other kinds get one. */
function weighted(enabled: readonly FaultKind[]): readonly FaultKind[] {
  const more: readonly FaultKind[] = ["membership", "membership", "membership"];
  return enabled.includes("membership") ? [...enabled, ...more] : enabled;
}

function shuffled<T>(random: Prng, items: readonly T[]): T[] {
  const copy = [...items];
  for (let index = copy.length - 1; index > 0; index--) {
    const other = random.below(index + 1);
    [copy[index], copy[other]] = [copy[other] as T, copy[index] as T];
  }
  return copy;
}
