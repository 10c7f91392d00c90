import { constants, fstat, fstatSync, openSync } from "node:fs";
import { isatty } from "node:tty";
import { promisify } from "node:util";

/** A place to which the lines of a log are written. */
export interface LogTarget {
  readonly descriptor: number;
  /**
   * Runs before each write, and may replace the descriptor. Only targets whose writes can block have this method. They
   * are written to in Node's thread pool.
   */
  prepare?(): Promise<LogSpace>;
}

export interface LogSpace {
  readonly sizeBytes: number;
  /** A write ends with the line that makes the file this large. */
  readonly bytesMax: number;
}

/** Finds a way to write to an open descriptor without waiting for it. */
export function descriptorTarget(descriptor: number): LogTarget {
  const [status, isTerminal] = [fstatSync(descriptor), isatty(descriptor)];
  const own = isTerminal || status.isFIFO() ? reopen(descriptor) : undefined;
  if (own !== undefined) return { descriptor: own };
  if (isTerminal || status.isFile()) {
    const prepare = async () => ({ sizeBytes: (await promisify(fstat)(descriptor)).size, bytesMax: Infinity });
    return { descriptor, prepare };
  }
  // Node makes a standard pipe or socket non-blocking when its stream is first used.
  if (descriptor === 1) return { descriptor: process.stdout.fd };
  return { descriptor: descriptor === 2 ? process.stderr.fd : descriptor };
}

/** Opens a non-blocking descriptor of our own, because the mode of an inherited one is shared with other processes. */
function reopen(descriptor: number): number | undefined {
  try {
    return openSync(`/proc/self/fd/${descriptor}`, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch {
    return undefined;
  }
}
