import type { Clock, Logger, Random, Result, Timers } from "#core/base";
import type { Command } from "#core/fsm";
import type { WrappedKey } from "#core/model";
import type { Store } from "#core/store";

/** Encrypts root keys with a key that is kept outside the state, for example in a file or by a key service. */
export interface KeyWrapper {
  /** The label of the provider's `keyring` block. */
  readonly provider: string;
  /** Returns false for a key that should be wrapped again, because the configuration names another wrapping key. */
  isCurrent(wrapped: WrappedKey): boolean;
  /** Encrypts a key. It resolves only once the wrapping key is stored durably, so a power failure cannot lose it. */
  wrap(key: Uint8Array, context: string): Promise<Result<WrappedKey>>;
  /** Fails with `corrupt` if the wrapping key is lost. Other failures are taken to be temporary. */
  unwrap(wrapped: WrappedKey, context: string): Promise<Result<Uint8Array>>;
}

export interface KeyringPorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<{ readonly index: number }>>;
  readonly wrapper: KeyWrapper;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}
