import type { Clock, Logger, Random, Result } from "#core/base";
import type { Command } from "#core/fsm";
import type { Store } from "#core/store";
import type { TtlBounds } from "#core/tokens";
import type { Keyring } from "#server/keyring";
import type { Tokens } from "#server/tokens";

export interface SignInPorts {
  readonly store: () => Store;
  readonly propose: (command: Command) => Promise<Result<{ readonly index: number }>>;
  readonly keyring: Keyring;
  readonly tokens: Tokens;
  readonly ttl: TtlBounds;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}
