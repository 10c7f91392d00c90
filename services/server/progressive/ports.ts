import type { Clock, Logger, Random, Result, Timers } from "#core/base";
import type { CanaryEvent, CanaryPlan, CheckRun, NoticeKind } from "#core/canary";
import type { Command } from "#core/fsm";
import type { Store } from "#core/store";
import type { Destinations } from "./destinations.ts";

/** Makes the requests of a plan's further checks and webhooks in the background. */
export interface Helpers {
  startCheck(run: CheckRun): void;
  /** Returns the outcomes of the checks that have ended since the previous call. */
  endedChecks(): readonly CanaryEvent[];
  tell(kind: NoticeKind, event: object): void;
  close(): void;
}

export interface ProgressivePorts {
  readonly store: Store;
  readonly propose: (command: Command) => Promise<Result<{ readonly index: number }>>;
  readonly isConnected: (nodeId: string) => boolean;
  readonly destinations: Destinations;
  readonly openHelpers: (plan: CanaryPlan, logger: Logger) => Promise<Helpers>;
  readonly region: string;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}
