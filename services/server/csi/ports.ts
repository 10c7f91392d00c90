import type { Clock, Logger, Random, Result, Timers } from "#core/base";
import type { Command } from "#core/fsm";
import type { CsiAnswer, CsiCall } from "#core/rpc";
import type { Store } from "#core/store";
import type { Cipher } from "#server/keyring";

export interface Written {
  readonly index: number;
}

export interface CsiPorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<Written>>;
  readonly isConnected: (nodeId: string) => boolean;
  /**
   * Lets a node call a plugin. Every call may be repeated. A failure with the code `invalid` means that the plugin has
   * refused, and `conflict` that tasks still use the volume. After any other failure, the outcome is unknown.
   */
  readonly askNode: (nodeId: string, call: CsiCall) => Promise<Result<CsiAnswer>>;
  readonly cipher: Cipher;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}
