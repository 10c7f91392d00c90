import type { Clock, Random, Result } from "#core/base";
import type { Command } from "#core/fsm";
import type { Store, Watches } from "#core/store";
import type { Cipher } from "#server/keyring";

export interface Written {
  readonly index: number;
}

export interface MeshPorts {
  readonly store: () => Store;
  readonly watches: Watches;
  readonly propose: (command: Command) => Promise<Result<Written>>;
  /** Returns a failure while the disk has no room for new entries. */
  readonly diskRefusal: () => Result<never> | undefined;
  readonly cipher: Cipher;
  readonly clock: Clock;
  readonly random: Random;
  readonly region: string;
  /** The certificate of a service is valid for this long. */
  readonly certificateLifeMs: number;
}
