import { Prng } from "#core/base";

/** A condition holds for the whole run, unlike a fault, which begins at a certain time. */
const conditions = [
  "lossy-network",
  "clock-rates",
  "stalls",
  "rare-paths",
  "real-log",
  "flaky-tasks",
  "lost-node",
] as const;
export type Condition = (typeof conditions)[number];

const leaderFaults = ["kill", "power-loss", "pause", "isolate", "transfer"] as const;
export const regionFaults = [
  ...leaderFaults,
  ...(["blackout", "clock-jump", "one-way", "split", "bridge", "ring", "clog", "reset"] as const),
  ...(["slow-disk", "disk-error", "disk-full", "damaged-log", "damaged-snapshot", "wipe"] as const),
  ...(["node-restart", "node-reboot", "node-cut", "node-pause", "task-exit"] as const),
] as const;
export type Fault = (typeof regionFaults)[number];

const chores = ["deploy", "batch", "periodic", "stop", "drain", "eligibility", "collect"] as const;
export type Chore = (typeof chores)[number];

export interface Step<Kind> {
  readonly kind: Kind;
  readonly atMs: number;
  /** Decides the details of the step, such as its target and its duration. */
  readonly seed: number;
}

/** The parts of a scenario that shrinking can reduce. */
export interface Shrinkable {
  readonly seed: number;
  readonly hostileMs: number;
  readonly conditions: readonly Condition[];
  readonly faults: readonly Step<string>[];
  readonly chores: readonly Step<string>[];
}

/** Describes a run completely. It is plain data, so it can be shrunk and saved. */
export interface Scenario extends Shrinkable {
  readonly servers: number;
  readonly nodes: number;
  /**
   * Whether only leaders fail and heartbeats have their default settings. No node may be marked as down in such a run.
   */
  readonly isFailover: boolean;
  readonly aimsAtLeader: boolean;
  readonly raftMultiplier: number;
  readonly snapshotThreshold: number;
  readonly faults: readonly Step<Fault>[];
  readonly chores: readonly Step<Chore>[];
}

/** Most runs are short, because many different runs find more bugs than a few long ones. */
const short = { hostileMs: 10_000, faults: 3, chores: 4 };
const long = { hostileMs: 18_000, faults: 7, chores: 10 };

export function drawScenario(seed: number): Scenario {
  const random = new Prng(seed);
  const isFailover = random.below(8) === 0;
  const size = random.below(5) === 0 ? long : short;
  const some = <T>(all: readonly T[]): T[] => all.filter(() => random.below(3) === 0);
  const steps = stepsFrom(random);
  const faults: readonly Fault[] = isFailover ? leaderFaults : [oneOf(leaderFaults, random), ...some(regionFaults)];
  return {
    seed,
    servers: size === long && random.below(2) === 0 ? 5 : 3,
    nodes: size === long ? 4 : 3,
    isFailover,
    aimsAtLeader: isFailover || random.below(2) === 0,
    raftMultiplier: random.below(5) === 0 ? 1 : 2,
    snapshotThreshold: oneOf([10, 20, 20, 40, 10_000], random),
    hostileMs: size.hostileMs,
    conditions: isFailover ? [] : some(conditions),
    faults: steps(faults, size.faults + random.below(4), random.below(4) === 0 ? 0 : 2500, size.hostileMs),
    chores: [
      ...steps<Chore>(["deploy"], 2, 1000, 3000),
      ...steps<Chore>(
        ["deploy", "deploy", "batch", ...some(chores), ...some(chores)],
        size.chores,
        3000,
        size.hostileMs,
      ),
    ],
  };
}

/** Returns a function that draws steps of the given kinds, in the order of their times. */
export function stepsFrom(random: Prng) {
  return <Kind>(kinds: readonly Kind[], count: number, fromMs: number, toMs: number): Step<Kind>[] =>
    Array.from({ length: count }, () => ({
      kind: oneOf(kinds, random),
      atMs: fromMs + random.below(toMs - fromMs),
      seed: random.next(),
    })).sort((left, right) => left.atMs - right.atMs);
}

export function oneOf<T>(items: readonly T[], random: Prng): T {
  return items[random.below(items.length)] as T;
}
