import type { Template } from "#core/model";

interface Wait {
  readonly minMs: number;
  readonly maxMs: number;
}

type PartialWait = { readonly [Name in keyof Wait]?: number | undefined };

/** The `template` block of the client's configuration. Settings that are missing have their defaults. */
export interface TemplateSettings {
  /** The functions that templates may not call. */
  readonly denied?: readonly string[] | undefined;
  /** Whether templates may read files outside their allocation. They can never write there. */
  readonly readsAllFiles?: boolean | undefined;
  /** The `wait` of templates that do not have one. */
  readonly wait?: PartialWait;
  /** The limits for the `wait` that a job asks for. */
  readonly waitBounds?: PartialWait;
  /** The `wait` of blocking queries: the time after which the servers answer even if nothing has changed. */
  readonly queryWaitMs?: number | undefined;
}

const DEFAULT_WAIT: Wait = { minMs: 5000, maxMs: 240_000 };
/** If `wait` has no maximum, the maximum is this many times the minimum. */
const WAIT_FACTOR = 4;

export function waitOf({ wait }: Template, { wait: usual, waitBounds: bounds }: TemplateSettings): Wait {
  if (wait === null) return { minMs: usual?.minMs ?? DEFAULT_WAIT.minMs, maxMs: usual?.maxMs ?? DEFAULT_WAIT.maxMs };
  const bounded = (timeNs: number): number =>
    Math.min(Math.max(timeNs / 1e6, bounds?.minMs ?? 0), bounds?.maxMs || Infinity);
  return { minMs: bounded(wait.minNs), maxMs: bounded(wait.maxNs || wait.minNs * WAIT_FACTOR) };
}
