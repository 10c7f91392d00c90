import type { Clock, Logger, Result, Timers } from "#core/base";
import type { Command } from "#core/fsm";
import type { JobWish, RolloutWriting, VettedJob } from "#core/rollout";
import type { Store } from "#core/store";
import type { Regions } from "#federation/region";

/** Checks a wish as an ordinary submission would be checked, and writes nothing. */
export type Vet = (wish: JobWish) => Promise<Result<VettedJob>>;

export interface RolloutPorts extends RolloutWriting {
  readonly regions: Regions;
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<{ readonly index: number }>>;
  /** Checks a wish that comes from the region `from`. */
  readonly vet: (wish: JobWish, from: string) => Promise<Result<VettedJob>>;
  readonly hasAccessControl: boolean;
  /** The time for which a record is kept after it is no longer needed. */
  readonly garbageAgeMs: number;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}
