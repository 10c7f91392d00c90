import { closeSync, constants, openSync, readSync } from "node:fs";
import { Socket } from "node:net";
import { LogPace, RotatingLog } from "#client/log";
import { systemError } from "#client/process";
import type { Kernel } from "./kernel.ts";
import type { OutputRules } from "./protocol.ts";
import type { Readiness } from "./readiness.ts";

const CHUNK_BYTES = 64 * 1024;
/**
 * The maximum number of chunks to drain before a pipe is closed. It is far more than a pipe holds, and keeps a process
 * that still writes from blocking the supervisor.
 */
const LAST_CHUNKS_MAX = 256;
/** All pipes can share one buffer, because bytes are written in the turn in which they are read. */
const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
/** The time after which a pipe is watched again if the system has refused that. */
const WATCH_RETRY_MS = 1000;

/** The system calls and the watcher that move output with splice(2), without copying it through this process. */
export interface Mover {
  readonly kernel: Kernel;
  readonly readiness: Readiness;
}

/** Reads a pipe whenever it has output. While it is paused, the output stays in the pipe. */
interface Flow {
  pause(): void;
  resume(): void;
  destroy(): void;
}

type OnLost = (bytes: number, cause: string) => void;

/**
 * Moves one output stream of a task from a named pipe to a rotated log. This class also holds the pipe open for reading
 * and writing, so that the reader sees no end of file if the task briefly has no writer open. With a `mover`, the
 * kernel moves the bytes directly. Without one, or if the kernel cannot write to the log, the bytes are copied through
 * this process, and those that it has read but not yet written are lost if it is killed.
 */
export class Pipe {
  readonly #pace = new LogPace();
  readonly #log: RotatingLog;
  readonly #hold: number;
  readonly #reader: number;
  readonly #mover: Mover | undefined;
  readonly #flow: Flow;
  readonly #onLost: OnLost;
  #isClosed = false;

  constructor(path: string, rules: OutputRules, mover: Mover | undefined, onLost: OnLost) {
    this.#onLost = onLost;
    this.#mover = mover;
    this.#log = new RotatingLog(rules, this.#pace);
    this.#hold = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
    this.#reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    this.#flow = mover === undefined ? this.#readBySocket() : this.#moveWhenReady(mover);
  }

  /** Creates the log file before the first byte arrives. Throws if that is not possible. */
  openLog(): void {
    this.#log.open();
  }

  /** Moves everything that is in the pipe now, and closes it. */
  async drainAndClose(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#flow.pause();
    for (let chunks = 0; chunks < LAST_CHUNKS_MAX && this.#pace.charge(() => this.#takeSome()) > 0; chunks++) {
      const pause = this.#pace.pause();
      if (pause) await pause;
    }
    this.#flow.destroy();
    closeSync(this.#hold);
    this.#pace.charge(() => this.#log.close());
    // A task must not escape its pause by restarting.
    await this.#pace.pause();
  }

  #moveWhenReady(mover: Mover): Flow {
    const watch = () => mover.readiness.watch(this.#reader, () => this.#paced(() => this.#takeSome()) === CHUNK_BYTES);
    let unwatch = watch();
    return {
      pause: () => unwatch(),
      resume: () => {
        unwatch = watch();
      },
      destroy: () => closeSync(this.#reader),
    };
  }

  /**
   * Reads through a socket, because a file stream would block a thread of the pool for each idle pipe. With `onread`, a
   * paused socket does not read ahead.
   */
  #readBySocket(): Flow {
    const callback = (count: number): boolean => {
      this.#paced(() => this.#write(buffer.subarray(0, count)));
      return true;
    };
    const options = { fd: this.#reader, readable: true, writable: false, onread: { buffer, callback } };
    return new Socket(options).on("error", (error: Error) => this.#onLost(0, error.message));
  }

  #paced<T>(work: () => T): T {
    const result = this.#pace.charge(work);
    const pause = this.#pace.pause();
    if (pause) {
      this.#flow.pause();
      void pause.then(() => this.#resume());
    }
    return result;
  }

  #resume(): void {
    try {
      if (!this.#isClosed) this.#flow.resume();
    } catch {
      setTimeout(() => this.#resume(), WATCH_RETRY_MS);
    }
  }

  /** Moves at most one chunk of bytes out of the pipe, and returns how many. Returns 0 if there are none. */
  #takeSome(): number {
    if (this.#mover === undefined) return this.#copy();
    const { kernel } = this.#mover;
    // `append` rotates a full log before it writes. Without this check, an empty pipe could create an empty log file.
    if (!kernel.hasInput(this.#reader)) return 0;
    const { written, error } = this.#log.append((file, offset, room) => {
      const moved = kernel.splice(this.#reader, file, offset, Math.min(room, CHUNK_BYTES));
      if (moved < 0) throw systemError("splice", moved);
      return moved;
    });
    return error === undefined ? written : this.#copy();
  }

  /**
   * Copies output through this process if the kernel cannot move it. If the write fails too, as on a full disk, the
   * bytes are dropped. The pipe is emptied either way, so the task does not block on it.
   */
  #copy(): number {
    const count = this.#read();
    if (count > 0) this.#write(buffer.subarray(0, count));
    return count;
  }

  /** Returns the number of bytes that were read, or 0 if there are none left. */
  #read(): number {
    try {
      return readSync(this.#reader, buffer);
    } catch {
      return 0;
    }
  }

  /** Writes bytes in the same turn in which they were read, because bytes in memory are lost if this process dies. */
  #write(chunk: Buffer): void {
    const { written, error } = this.#log.write(chunk);
    if (error) this.#onLost(chunk.length - written, error.message);
  }
}
