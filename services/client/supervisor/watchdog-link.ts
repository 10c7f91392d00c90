import type { Socket } from "node:net";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { builtEntry, failureOf, type Logger, type Timers } from "#core/base";
import { sleep } from "#client/waiting";
import { open } from "./link.ts";
import { isPrivate, supervisorPlaces, type SupervisorPlaces } from "./places.ts";
import { type SpawnedSupervisor, spawnSupervisor } from "./spawn.ts";
import type { GuardedRun } from "./watchdog.ts";

const ENTRY = builtEntry(import.meta.url, "services/client/supervisor/watchdog-main.js");
const FIRST_RETRY_MS = 20;
const RETRY_MAX_MS = 5_000;

/** The agent's connection to the watchdog. It starts a watchdog when it is first needed, and another one if that dies. */
export class WatchdogLink {
  readonly #places: SupervisorPlaces;
  readonly #timers: Timers;
  readonly #logger: Logger;
  readonly #closed = new AbortController();
  #runs: readonly GuardedRun[] | undefined;
  #socket: Socket | undefined;
  #spawned: SpawnedSupervisor | undefined;

  /** `directory` is that of the supervisor. */
  constructor(directory: string, timers: Timers, logger: Logger) {
    this.#places = supervisorPlaces(directory);
    this.#timers = timers;
    this.#logger = logger;
  }

  /** Replaces the list of runs and their deadlines. */
  guard(runs: readonly GuardedRun[]): void {
    if (this.#runs === undefined) void this.#stayConnected();
    this.#runs = runs;
    this.#send();
  }

  /** Closes the connection. The watchdog keeps the latest deadlines. */
  close(): void {
    this.#closed.abort();
    this.#socket?.destroy();
  }

  /** Sends the latest list, unless the watchdog has yet to read an earlier one. It is then sent afterwards. */
  #send(): void {
    const [socket, runs] = [this.#socket, this.#runs];
    if (socket?.writable !== true || socket.writableLength > 0) return;
    socket.write(`${JSON.stringify(runs)}\n`, () => runs === this.#runs || this.#send());
  }

  async #stayConnected(): Promise<void> {
    const [{ signal }, path] = [this.#closed, this.#places.watchdogSocket];
    for (let delayMs = FIRST_RETRY_MS; !signal.aborted; delayMs = Math.min(2 * delayMs, RETRY_MAX_MS)) {
      const socket = isPrivate(dirname(path)) ? await open(path) : undefined;
      if (signal.aborted) return void socket?.destroy();
      if (socket) {
        await this.#talk(socket);
        delayMs = FIRST_RETRY_MS;
      } else this.#spawn();
      await sleep(this.#timers, delayMs, signal);
    }
  }

  /** Resolves when the connection has ended. */
  #talk(socket: Socket): Promise<void> {
    this.#socket = socket.resume().on("error", () => socket.destroy());
    this.#send();
    return new Promise((resolve) => socket.once("close", () => resolve()));
  }

  #spawn(): void {
    if (this.#spawned?.hasEnded === false) return;
    const hint = `see ${this.#places.log}; without a watchdog, only this agent enforces stop_on_client_after`;
    if (this.#spawned) this.#logger.log("warn", "the watchdog has ended; starting another", { hint });
    try {
      this.#spawned = spawnSupervisor(fileURLToPath(ENTRY), this.#places);
    } catch (error) {
      this.#logger.log("warn", `the watchdog cannot be started: ${failureOf(error).message}`, { hint });
    }
  }
}
