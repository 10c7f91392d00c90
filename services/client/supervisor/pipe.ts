import { closeSync, constants, openSync, readSync } from "node:fs";
import { Socket } from "node:net";
import { RotatingLog } from "#client/log";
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

/** The system calls and the watcher that move output with splice(2), without copying it through this process. */
export interface Mover {
  readonly kernel: Kernel;
  readonly readiness: Readiness;
}

type OnLost = (bytes: number, cause: string) => void;

/**
 * Moves one output stream of a task from a named pipe to a rotated log. This class also holds the pipe open for reading
 * and writing, so that the reader sees no end of file if the task briefly has no writer open. With a `mover`, the
 * kernel moves the bytes directly. Without one, or if the kernel cannot write to the log, the bytes are copied through
 * this process, and those that it has read but not yet written are lost if it is killed.
 */
export class Pipe {
  readonly #log: RotatingLog;
  readonly #hold: number;
  readonly #reader: number;
  readonly #mover: Mover | undefined;
  readonly #stop: () => void;
  readonly #onLost: OnLost;
  #isClosed = false;

  constructor(path: string, rules: OutputRules, mover: Mover | undefined, onLost: OnLost) {
    this.#onLost = onLost;
    this.#mover = mover;
    this.#log = new RotatingLog(rules);
    this.#hold = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
    this.#reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    this.#stop = mover === undefined ? this.#readBySocket() : this.#moveWhenReady(mover);
  }

  /** Creates the log file before the first byte arrives. Throws if that is not possible. */
  openLog(): void {
    this.#log.open();
  }

  /** Moves everything that is in the pipe now, and closes it. */
  drainAndClose(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (let chunks = 0; chunks < LAST_CHUNKS_MAX && this.#takeSome() > 0; chunks++);
    this.#stop();
    closeSync(this.#hold);
    this.#log.close();
  }

  #moveWhenReady(mover: Mover): () => void {
    const unwatch = mover.readiness.watch(this.#reader, () => this.#takeSome() === CHUNK_BYTES);
    return () => {
      unwatch();
      closeSync(this.#reader);
    };
  }

  /** Reads through a socket, because a file stream would block a thread of the pool for each idle pipe. */
  #readBySocket(): () => void {
    const socket = new Socket({ fd: this.#reader, readable: true, writable: false });
    socket.on("data", (chunk: Buffer) => this.#write(chunk));
    socket.on("error", (error: Error) => this.#onLost(0, error.message));
    return () => socket.destroy();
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
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
    const count = this.#read(buffer);
    if (count > 0) this.#write(buffer.subarray(0, count));
    return count;
  }

  /** Returns the number of bytes that were read, or 0 if there are none left. */
  #read(buffer: Buffer): number {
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
