import { fstatSync, write, writeSync } from "node:fs";
import { promisify } from "node:util";
import { descriptorTarget, type LogSpace, type LogTarget } from "./log-target.ts";

/** Once this many bytes wait for one destination of a log, further lines are dropped. */
const UNWRITTEN_BYTES_MAX = 1024 * 1024;
/** A process that exits waits this long for each destination of its log. */
const FLUSH_MS = 1000;
const RETRY_MS = 20;

const unfinished = new Set<LogQueue>();
process.on("exit", flushLogs);

function flushLogs(): void {
  for (const queue of unfinished) queue.flush();
}

/**
 * Returns a function that prints a message after everything that has been logged. It waits briefly for a stuck reader,
 * so it suits only the start and the end of a process.
 */
export function printerAfterLogs(descriptor: number): (text: string) => void {
  let queue: LogQueue | undefined;
  return (text) => {
    flushLogs();
    queue ??= new LogQueue(descriptorTarget(descriptor), () => {});
    queue.add(text);
    queue.flush();
  };
}

/** Writes lines in order, and keeps them while the target takes none. Only `flush` ever waits, and nothing throws. */
export class LogQueue {
  readonly #target: LogTarget;
  readonly #reportDropped: (count: number) => void;
  readonly #lines: Buffer[] = [];
  #bytes = 0;
  #dropped = 0;
  #isBusy = false;
  /** While the thread pool has a write, this is the size that the file had before it. */
  #sizeBeforeWrite: number | undefined;

  constructor(target: LogTarget, reportDropped: (count: number) => void) {
    this.#target = target;
    this.#reportDropped = reportDropped;
  }

  /** Errors have a reserve, so that a burst of other lines cannot hide why a process has failed. */
  add(line: string, isError = false): void {
    const fitsReserve = isError && this.#bytes < 2 * UNWRITTEN_BYTES_MAX;
    // Lines are dropped until the queue is empty, so that there is one gap, and the warning stands in its place.
    if (!fitsReserve && (this.#dropped > 0 || this.#bytes >= UNWRITTEN_BYTES_MAX)) this.#dropped++;
    else {
      // `Buffer.from` would return a slice of a shared block, and keep all of that block in memory.
      const bytes = Buffer.alloc(Buffer.byteLength(line), line);
      this.#lines.push(bytes);
      this.#bytes += bytes.length;
    }
    unfinished.add(this);
    if (!this.#isBusy) void this.#drain();
  }

  /** Writes the remaining lines without the event loop, which does not run again after a fatal error. */
  flush(): void {
    const deadlineMs = performance.now() + FLUSH_MS;
    try {
      while (!(this.#hasPoolWritten() && this.#writeDirectly()) && performance.now() < deadlineMs)
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
      // A terminal never grows, but a healthy one has taken the previous write by now.
      this.#writeDirectly();
    } catch {
      // There is no other place to report this.
    }
  }

  /** Without the event loop, only the growth of the file shows that the next write cannot overtake the previous one. */
  #hasPoolWritten(): boolean {
    return this.#sizeBeforeWrite === undefined || fstatSync(this.#target.descriptor).size !== this.#sizeBeforeWrite;
  }

  async #drain(): Promise<void> {
    this.#isBusy = true;
    try {
      while (this.#hasLines()) {
        if (this.#target.prepare) await this.#writeInPool(await this.#target.prepare());
        else if (!this.#writeDirectly()) await new Promise((resolve) => setTimeout(resolve, RETRY_MS).unref());
      }
      unfinished.delete(this);
    } catch {
      // A full disk or a closed terminal must not stop the process. The next line leads to another attempt.
    }
    this.#isBusy = false;
  }

  /** When the queue has run empty after a gap, this first lets the owner add its warning. */
  #hasLines(): boolean {
    const dropped = this.#dropped;
    if (this.#lines.length === 0 && dropped > 0) {
      this.#dropped = 0;
      this.#reportDropped(dropped);
    }
    return this.#lines.length > 0;
  }

  /** Writes line by line, so that other writers to a pipe do not split one. Returns false if the target is full. */
  #writeDirectly(): boolean {
    try {
      while (this.#hasLines()) {
        const written = writeSync(this.#target.descriptor, this.#lines[0] as Buffer);
        this.#keepRest(this.#lines.shift() as Buffer, written);
      }
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EAGAIN") return false;
      throw error;
    }
  }

  async #writeInPool({ sizeBytes, bytesMax }: LogSpace): Promise<void> {
    if (this.#lines.length === 0) return;
    let endBytes = sizeBytes;
    const last = this.#lines.findIndex((line) => (endBytes += line.length) >= bytesMax);
    const batch = Buffer.concat(this.#lines.splice(0, last < 0 ? Infinity : last + 1));
    let written = 0;
    this.#sizeBeforeWrite = sizeBytes;
    try {
      written = (await promisify(write)(this.#target.descriptor, batch)).bytesWritten;
    } finally {
      this.#sizeBeforeWrite = undefined;
      this.#keepRest(batch, written);
    }
  }

  #keepRest(bytes: Buffer, written: number): void {
    this.#bytes -= written;
    if (written < bytes.length) this.#lines.unshift(bytes.subarray(written));
  }
}
