import type { Clock, Random, Result, Timers } from "#core/base";
import type { Command } from "#core/fsm";
import type { MeshSubject } from "#core/model";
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
  /** Asks for a subject of another region to be copied into the state. Fails if that is impossible. */
  readonly follow: (subject: MeshSubject) => Result<void>;
  readonly cipher: Cipher;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly region: string;
  /** The certificate of a service is valid for this long. */
  readonly certificateLifeMs: number;
}
