import type { Clock, Logger, Random, Timers } from "#core/base";
import { bool, bytes, int, list, struct, text, word } from "#core/schema";
import type { Regions } from "#federation/region";

export const listNames = ["jobs", "nodes"] as const;
export type ListName = (typeof listNames)[number];

/** The interval at which a server polls each list. It is also the maximum delay before a retry. */
export const REFRESH_MS = 15_000;
/** The maximum size of the rows of one list, before compression. */
export const OVERVIEW_BYTES_MAX = 1024 * 1024;

export interface OverviewPorts {
  readonly regions: Regions;
  /** Returns a list of this region. Its rows are encoded only while they are iterated over. */
  readonly read: (name: ListName) => { readonly index: number; readonly rows: Iterable<Uint8Array> };
  /**
   * Returns an identifier of the rules by which this region checks tokens, or an empty string if they are not shared.
   */
  readonly rules: () => string;
  /** Resolves when other work has had its turn on the event loop. */
  readonly nextTurn: () => Promise<void>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

export const Rows = struct("OverviewRows", { rows: list(1, bytes) });

export const overviewMessage = {
  name: "overview.read",
  request: struct("OverviewRequest", { list: word(1, listNames), rules: text(2), knownIndex: int(3) }),
  answer: struct("OverviewAnswer", {
    index: int(1),
    ageMs: int(2),
    isTruncated: bool(3),
    /** The compressed `Rows`. They are left out if `index` equals the `knownIndex` of the request. */
    packed: bytes(4),
  }),
};
