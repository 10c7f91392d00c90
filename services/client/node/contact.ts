import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Logger, Result, TimerHandle, Timers } from "#core/base";
import { ok } from "#core/base";
import type { AllocRunner } from "#client/alloc";
import { overwriteChecked, readOrSetAside, writeCheckedInBackground } from "#client/state";

const VERSIONS = { current: 1, oldest: 1 };
/**
 * The maximum time between two checks. One long timer would fire late, because timers pause while the machine sleeps.
 */
const CHECK_MAX_MS = 5_000;
/** The lower bound for `stop_on_client_after`. A node needs this long to notice that no server answers. */
const LIMIT_MIN_MS = 2_000;

interface Stored {
  readonly boot: string;
  readonly uptimeMs: number;
}

export interface ServerContactOptions {
  readonly stateDirectory: string;
  readonly timers: Timers;
  readonly logger: Logger;
  /**
   * Returns the time since the machine booted. This clock cannot be set, keeps running while the machine sleeps, and is
   * the same for the next agent.
   */
  readonly uptimeMs: () => number;
  /** An id that changes with every boot. */
  readonly boot: string;
}

/**
 * Stops allocations with `stop_on_client_after` if this node has not reached a server for that time. The servers then
 * start them elsewhere. The time of the last contact is stored on disk, so that the time during which no agent runs
 * counts too.
 */
export class ServerContact {
  readonly #options: ServerContactOptions;
  readonly #path: string;
  #lastMs: number;
  #timer: TimerHandle | undefined;
  #isClosed = false;
  #isWriting = false;
  #allocations: { readonly all: Iterable<AllocRunner> } = { all: [] };

  private constructor(options: ServerContactOptions, path: string, lastMs: number) {
    this.#options = options;
    this.#path = path;
    this.#lastMs = lastMs;
  }

  static open(options: ServerContactOptions): Result<ServerContact> {
    const path = join(options.stateDirectory, "contact.json");
    const hadContact = existsSync(path);
    const read = readOrSetAside(path, VERSIONS, options.logger);
    if (!read.ok) return read;
    const stored = read.value as Stored | undefined;
    const nowMs = options.uptimeMs();
    if (stored?.boot === options.boot) return ok(new ServerContact(options, path, Math.min(stored.uptimeMs, nowMs)));
    // No reliable clock says how long the machine was off, so the servers may already have replaced the allocations.
    return ok(new ServerContact(options, path, hadContact ? -Infinity : nowMs));
  }

  /** Starts watching. Allocations from an earlier agent may already have exceeded their limit. */
  watch(allocations: { readonly all: Iterable<AllocRunner> }): void {
    this.#allocations = allocations;
    this.check();
  }

  /** The shortest time without a server after which an allocation must stop, or undefined if there is none. */
  get limitMs(): number | undefined {
    const limits = this.#limited().map(({ limitMs }) => limitMs);
    return limits.length === 0 ? undefined : Math.min(...limits);
  }

  /**
   * Call this whenever a server has answered. The time is stored in the background, because a disk that stalls would
   * otherwise stop the heartbeats. If it is not stored, the next agent reads an earlier contact, and stops the tasks too
   * early rather than too late.
   */
  async reached(): Promise<void> {
    this.#lastMs = this.#options.uptimeMs();
    if (this.limitMs === undefined) return;
    this.check();
    if (this.#isWriting) return;
    this.#isWriting = true;
    const stored: Stored = { boot: this.#options.boot, uptimeMs: this.#lastMs };
    const isWritten = await writeCheckedInBackground(this.#path, VERSIONS.current, stored);
    if (!isWritten) overwriteChecked(this.#path, VERSIONS.current, stored);
    this.#isWriting = false;
  }

  /** Stops the allocations that have exceeded their limit, and schedules the next check. */
  check(): void {
    this.#timer?.cancel();
    if (this.#isClosed) return;
    const silentMs = this.#options.uptimeMs() - this.#lastMs;
    for (const { runner, limitMs } of this.#limited()) if (silentMs >= limitMs) this.#stop(runner, silentMs);
    const { limitMs } = this;
    if (limitMs === undefined) return;
    const nextMs = Math.min(CHECK_MAX_MS, Math.max(0, limitMs - silentMs));
    this.#timer = this.#options.timers.after(nextMs, () => this.check());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #stop(runner: AllocRunner, silentMs: number): void {
    const { id, name } = runner.allocation;
    const reason = Number.isFinite(silentMs)
      ? `the node has recorded no answer from a server for ${Math.round(silentMs / 1000)} s`
      : "the time since a server last answered is unknown, as after a restart of the machine";
    this.#options.logger.log("warn", `${reason}, so ${name} stops`, { allocId: id });
    runner.giveUp();
  }

  #limited(): readonly { readonly runner: AllocRunner; readonly limitMs: number }[] {
    return [...this.#allocations.all].flatMap((runner) => {
      const { stopWithoutServerNs } = runner;
      if (stopWithoutServerNs === null || !runner.isWanted || runner.isDone) return [];
      return [{ runner, limitMs: Math.max(LIMIT_MIN_MS, stopWithoutServerNs / 1e6) }];
    });
  }
}
