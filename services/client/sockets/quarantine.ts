import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { type SocketCalls, WOULD_BLOCK } from "./calls.ts";

/** A quarantine starts at most one process in this time. */
const PROCESS_INTERVAL_MS = 1_000;
/** Each restart of a task adds its listeners to the sockets that wait for the next process. */
const HELD_MAX = 256;
/** After a shutdown, each of these results means that the socket's queue is empty. */
const NOTHING_LEFT: ReadonlySet<unknown> = new Set([WOULD_BLOCK, -constants.errno.EINVAL, -constants.errno.ECONNRESET]);

/** Closes sockets that lead to a task. A socket that may contain a descriptor is closed by another process, which can wait. */
export class Quarantine {
  readonly #calls: SocketCalls;
  readonly #held: number[] = [];
  #isActive = false;

  constructor(calls: SocketCalls) {
    this.#calls = calls;
  }

  /** While this is true, the task must not get new connections. That limits the descriptors and processes that it can tie up. */
  get isActive(): boolean {
    return this.#isActive;
  }

  get isFull(): boolean {
    return this.#held.length >= HELD_MAX;
  }

  closeConnection(socket: number): void {
    this.#calls.shutDown(socket);
    let received = this.#calls.receive(socket);
    while (Buffer.isBuffer(received)) received = this.#calls.receive(socket);
    if (received === 0 || NOTHING_LEFT.has(received)) this.#calls.close(socket);
    else this.#hold(socket);
  }

  /** Connections can receive descriptors before they are accepted, and closing the listener would close them too. */
  closeListener(listener: number): void {
    this.#calls.shutDown(listener);
    while (!this.#isActive) {
      const socket = this.#calls.accept(listener);
      if (NOTHING_LEFT.has(socket)) return this.#calls.close(listener);
      if (socket < 0) break;
      this.closeConnection(socket);
    }
    this.#hold(listener);
  }

  #hold(socket: number): void {
    this.#held.push(socket);
    if (!this.#isActive) void this.#releaseAll();
  }

  async #releaseAll(): Promise<void> {
    this.#isActive = true;
    while (this.#held.length > 0) {
      // If no process can be started, the sockets remain in the list for the next attempt.
      await this.#handOver().catch(() => undefined);
      await sleep(PROCESS_INTERVAL_MS, undefined, { ref: false });
    }
    this.#isActive = false;
  }

  /** The shell exits only after the agent has closed its copies of the sockets, so the final close happens in the shell. */
  async #handOver(): Promise<void> {
    const shell = spawn("/bin/sh", ["-c", "read line", "drover-close-sockets"], {
      cwd: "/",
      detached: true,
      env: {},
      stdio: ["pipe", "ignore", "ignore", ...this.#held],
    });
    if (shell.pid !== undefined) for (const socket of this.#held.splice(0)) this.#calls.close(socket);
    shell.stdin?.destroy();
    shell.unref();
    await once(shell, "exit");
  }
}
