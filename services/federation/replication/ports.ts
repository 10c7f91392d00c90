import type { Clock, Logger, Random, Result, Timers } from "#core/base";
import type { Command } from "#core/fsm";
import type { SharedRow } from "#core/model";
import type { Store } from "#core/store";
import type { Regions } from "#federation/region";

type Encrypted = NonNullable<SharedRow["encrypted"]>;

export interface ReplicationPorts {
  /** The value of `server.authoritative_region`, or this region if it is not set. */
  readonly configured: string;
  readonly regions: Regions;
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<unknown>>;
  /** Encrypts and decrypts the secret of the shared row with this key, using the keyring of this region. */
  readonly secrets: {
    encrypt(clear: Uint8Array, key: string): Promise<Result<Encrypted>>;
    decrypt(encrypted: Encrypted, key: string): Promise<Result<Uint8Array>>;
  };
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}
