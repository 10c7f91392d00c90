/** A point in time, in milliseconds since 1970. */
export type Instant = number;

/** The source of time. Nothing in `core` reads a clock by itself. */
export interface Clock {
  /** Returns whole milliseconds since 1970. This clock may jump, so use it only for times to show or store. */
  nowMs(): Instant;
  /** Returns milliseconds since an arbitrary moment. This clock never jumps, so use it for timers and durations. */
  monotonicMs(): number;
}

export interface TimerHandle {
  cancel(): void;
}

export interface Timers {
  /** Calls `run` once after `delayMs` of monotonic time, unless the timer is cancelled. */
  after(delayMs: number, run: () => void): TimerHandle;
}

/** The source of random numbers. Simulations pass a seeded one. */
export interface Random {
  /** Returns a whole number in [0, bound). `bound` is at most 2^32. */
  below(bound: number): number;
  /** Returns a number in [0, 1). */
  fraction(): number;
  bytes(length: number): Uint8Array;
}

/**
 * Asks whether the code should take a rare but allowed path now, such as sending a short batch or skipping a heartbeat.
 * Only simulations answer yes, so that tests exercise these paths often. The idea is FoundationDB's BUGGIFY
 * (https://apple.github.io/foundationdb/testing.html).
 */
export type Buggify = (site: string) => boolean;

export const neverBuggify: Buggify = () => false;

export type LogLevel = "trace" | "debug" | "info" | "warn" | "error";
export type LogFields = Readonly<Record<string, unknown>>;

/** A named logger. `child` returns a logger whose name also contains the component. */
export interface Logger {
  log(level: LogLevel, message: string, fields?: LogFields): void;
  child(component: string): Logger;
}
