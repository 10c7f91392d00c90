import type { Clock, Logger, Random, Result, Timers } from "#core/base";
import type { Command } from "#core/fsm";
import { MeshSubject } from "#core/model";
import { list, ref, struct, text } from "#core/schema";
import type { Store, Watches, WatchKey } from "#core/store";
import type { Regions } from "#federation/region";

/** A region answers a request after this time even if nothing has changed. */
export const WAIT_MS = 10_000;

export interface ExchangePorts {
  readonly regions: Regions;
  readonly store: () => Store;
  readonly watches: Watches;
  readonly propose: (command: Command) => Promise<Result<unknown>>;
  /** Returns the subjects that have changed, as JSON, and the watch keys that signal further changes. */
  readonly news: (subjects: readonly MeshSubject[]) => {
    readonly items: readonly string[];
    readonly watch: readonly WatchKey[];
  };
  /** Identifies this region's access rules. It is empty if the region shares them with no other. */
  readonly rules: () => string;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

export const followMessage = {
  name: "mesh.follow",
  request: struct("MeshFollowRequest", {
    rules: text(1),
    subjects: list(
      2,
      ref.of(() => MeshSubject),
    ),
  }),
  /** The news has the same form as for a node. */
  answer: struct("MeshFollowAnswer", { news: text(1) }),
};
