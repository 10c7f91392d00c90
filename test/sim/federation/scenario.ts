import { Prng } from "#core/base";
import { oneOf, type Shrinkable, type Step, stepsFrom } from "../region/scenario.ts";

export const regionNames = ["eu", "us", "ap", "sa", "af"] as const;

const linkFaults = ["cut-region", "cut-link", "one-way-link", "split-regions", "slow-links"] as const;
const lossFaults = ["region-down", "region-lost", "region-wiped"] as const;
/** The faults of the simulator of one region that also happen in a federation. */
const localFaults = ["kill", "power-loss", "pause", "isolate", "transfer", "reset", "clock-jump"] as const;
export const federationFaults = [...linkFaults, ...lossFaults, ...localFaults] as const;
export type WideFault = (typeof linkFaults | typeof lossFaults)[number];
export type FederationFault = (typeof federationFaults)[number];

const jobChores = ["run-twice", "run-rivals", "run-plain", "stop-global", "stop-local", "scale"] as const;
const deploymentChores = ["pause", "unblock", "promote", "fail"] as const;
const ruleChores = ["write-rule", "move-authority", "force-authority"] as const;
export const federationChores = ["run", ...jobChores, ...deploymentChores, ...ruleChores] as const;
export type FederationChore = (typeof federationChores)[number];

/** The id of each job is its kind. */
const jobKinds = ["service", "system", "batch", "sysbatch", "periodic", "parameterized"] as const;
export type JobKind = (typeof jobKinds)[number];

export interface FederationScenario extends Shrinkable {
  readonly regions: readonly { readonly servers: number; readonly nodes: number }[];
  readonly jobs: readonly JobKind[];
  readonly snapshotThreshold: number;
  /** The wall clocks of the regions begin up to this far apart. */
  readonly skewMs: number;
  /** The longest time for which a link or a region is away. */
  readonly absenceMs: number;
  /** Whether the operator removes a lost region with `force-leave`, instead of waiting until gossip notices the loss. */
  readonly removesLostRegion: boolean;
  readonly faults: readonly Step<FederationFault>[];
  readonly chores: readonly Step<FederationChore>[];
}

const short = { hostileMs: 16_000, absenceMs: 12_000 };
/** The durations of a run in which gossip can notice that a region is away. Such runs are slow, so they are rare. */
const long = { hostileMs: 200_000, absenceMs: 400_000 };

export function drawFederation(seed: number): FederationScenario {
  const random = new Prng(seed);
  const steps = stepsFrom(random);
  const some = <T>(all: readonly T[]): T[] => all.filter(() => random.below(3) === 0);
  const size = random.below(25) === 0 ? long : short;
  const length = oneOf(size === long ? [2, 2, 3] : [2, 2, 2, 2, 2, 3, 3, 3, 3, 3, 4, 5], random);
  const large = size === short && random.below(6) === 0 ? random.below(length) : -1;
  const ofLarge = large < 0 ? [] : (["isolate", "transfer"] as const);
  const faults = [oneOf(linkFaults, random), "cut-region", "kill", ...ofLarge, ...some(federationFaults)] as const;
  const chores = ["run", "run", ...some(federationChores), ...some(federationChores)] as const;
  const lateMs = size.hostileMs - 6000;
  return {
    seed,
    ...size,
    regions: Array.from({ length }, (_, at) => ({ servers: at === large ? 3 : 1, nodes: oneOf([1, 1, 1, 2], random) })),
    jobs: oneOf<JobKind[]>(
      [["service"], ["service"], [oneOf(jobKinds, random)], ["service", oneOf(jobKinds, random)]],
      random,
    ),
    snapshotThreshold: oneOf([30, 10_000, 10_000], random),
    skewMs: oneOf([0, 3000, 3_600_000], random),
    removesLostRegion: random.below(4) > 0,
    conditions: some(["lossy-network", "clock-rates", "stalls", "rare-paths"] as const),
    faults: steps(faults, 2 + random.below(4), random.below(8) === 0 ? 0 : 3000, short.hostileMs),
    chores: [
      ...steps<FederationChore>(["run"], 1, 2000, 3500),
      ...steps(chores, 4 + random.below(3), 3500, short.hostileMs),
      ...steps(chores, size === long ? 3 : 0, lateMs, size.hostileMs),
      ...steps<FederationChore>(["write-rule", "write-rule", "move-authority"], random.below(5), 1000, short.hostileMs),
    ],
  };
}
