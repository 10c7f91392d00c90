import type { Random, Result, Timers } from "#core/base";
import type { Command, Outcome } from "#core/fsm";
import type { Store } from "#core/store";
import type { Cipher } from "#server/keyring";

export interface VariablePorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<{ readonly index: number; readonly outcome: Outcome }>>;
  /** Returns a failure while the disk has no room for new items. */
  readonly diskRefusal: () => Result<never> | undefined;
  readonly cipher: Cipher;
  readonly timers: Timers;
  readonly random: Random;
}
