import type { Clock, Logger, Random, Result, Timers } from "#core/base";
import type { Command } from "#core/fsm";
import type { Store } from "#core/store";
import type { TtlBounds } from "#core/tokens";
import type { Cipher } from "#server/keyring";

export type Written = Promise<Result<{ readonly index: number }>>;

export interface TokenPorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Written;
  /** Returns a failure while the disk has no room for new tokens. */
  readonly diskRefusal: () => Result<never> | undefined;
  /** Returns the index in the reset file, which allows another bootstrap, or 0 if there is no such file. */
  readonly resetIndex: () => Promise<Result<number>>;
  readonly cipher: Cipher;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

export interface TokenOptions {
  readonly ttl: TtlBounds;
  /** The time for which a token is still listed after it has expired. */
  readonly garbageAgeMs: number;
}
