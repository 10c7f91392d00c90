/**
 * A known bug that can be put back into the code by replacing the string `from` with `to` in a built file. `from` must
 * occur exactly once, so a mutant cannot become ineffective without anybody noticing.
 */
export interface Mutant {
  readonly name: string;
  /** The row in the table of bugs (docs/raft.md, section 4), or the topic of the bug. */
  readonly row: string;
  readonly what: string;
  /** The path of the file in `dist`. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
  /** The run that finds the bug: a seed, a transcript, or another test. */
  readonly witness:
    | SeedWitness
    | ScriptWitness
    | GossipWitness
    | LogWitness
    | CurvesWitness
    | SchedulerWitness
    | RegionWitness
    | FederationWitness;
}

export interface SeedWitness {
  readonly profile: "plain" | "membership" | "disk";
  readonly seed: number;
}

/** The seed of a pool in which members end with a wrong view. */
export interface GossipWitness {
  readonly gossip: number;
}

/** The seed of a history in which the scheduler and its model disagree. */
export interface SchedulerWitness {
  readonly history: number;
}

/** The number of load curves among which the autoscaler fails. */
export interface CurvesWitness {
  readonly curves: number;
}

/** The seed of a region that fails a check. */
export interface RegionWitness {
  readonly region: number;
}

/** The seed of a federation, and the name of the check that it fails. */
export interface FederationWitness {
  readonly federation: number;
  readonly oracle: string;
}

/** A test with a power failure at every disk operation of a small log. */
export interface LogWitness {
  readonly log: "crash-points";
}

/** A file in `test/sim/scripts`: a transcript, or a saved world for a bug that random seeds find too rarely. */
export interface ScriptWitness {
  readonly script: string;
}

export const seed = (profile: SeedWitness["profile"], number: number): SeedWitness => ({ profile, seed: number });
export const script = (name: string): ScriptWitness => ({ script: `${name}.txt` });
export const world = (name: string): ScriptWitness => ({ script: `${name}.json` });

export const pool = (number: number): GossipWitness => ({ gossip: number });
export const crashPoints: LogWitness = { log: "crash-points" };
