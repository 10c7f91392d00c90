import { existsSync } from "node:fs";
import { uptime } from "node:os";
import { join } from "node:path";
import type { Logger, Result, TimerHandle, Timers } from "#core/base";
import { ok } from "#core/base";
import type { SinceBoot } from "#core/runner";
import type { AllocRunner } from "#client/alloc";
import { bootId } from "#client/process";
import { overwriteChecked, readOrSetAside, writeCheckedInBackground } from "#client/state";
import { WatchdogLink } from "#client/supervisor";
import { Deadlines, silenceLimitMs } from "./deadlines.ts";

const VERSIONS = { current: 1, oldest: 1 };
/**
 * The maximum time between two checks. One long timer would fire late, because timers pause while the machine sleeps.
 */
const CHECK_MAX_MS = 5_000;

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
  readonly deadlines: Pick<Deadlines, "renew" | "changed" | "close">;
}

export function openContact(
  stateDirectory: string,
  { timers, logger }: Pick<ServerContactOptions, "timers" | "logger">,
): Result<ServerContact> {
  const deadlines = new Deadlines(new WatchdogLink(join(stateDirectory, "supervisor"), timers, logger));
  const uptimeMs = (): number => uptime() * 1000;
  return ServerContact.open({ stateDirectory, timers, logger, uptimeMs, boot: bootId(), deadlines });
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
  /** The time at which the first limit expires, as of the latest check. */
  #dueMs = Infinity;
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
    const stored = read.value as SinceBoot | undefined;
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
  async reached(agoMs = 0): Promise<void> {
    // An agent that was blocked may read an old answer before its timer fires. That must not undo an expired limit.
    if (this.#options.uptimeMs() >= this.#dueMs) this.check();
    this.#lastMs = Math.max(this.#lastMs, this.#options.uptimeMs() - agoMs);
    this.check();
    if (this.limitMs === undefined || this.#isWriting) return;
    this.#isWriting = true;
    const stored: SinceBoot = { boot: this.#options.boot, uptimeMs: this.#lastMs };
    const isWritten = await writeCheckedInBackground(this.#path, VERSIONS.current, stored);
    if (!isWritten) overwriteChecked(this.#path, VERSIONS.current, stored);
    this.#isWriting = false;
  }

  /** Stops the allocations that have exceeded their limit, and schedules the next check. */
  check(): void {
    this.#timer?.cancel();
    if (this.#isClosed) return;
    const nowMs = this.#options.uptimeMs();
    const silentMs = nowMs - this.#lastMs;
    // If the time of the last contact is unknown, the tasks still get the time for an orderly stop.
    this.#options.deadlines.renew(this.#allocations.all, Number.isFinite(silentMs) ? this.#lastMs : nowMs);
    for (const { runner, limitMs } of this.#limited()) if (silentMs >= limitMs) this.#stop(runner, silentMs);
    const { limitMs } = this;
    this.#dueMs = limitMs === undefined ? Infinity : this.#lastMs + limitMs;
    if (limitMs === undefined) return;
    const nextMs = Math.min(CHECK_MAX_MS, Math.max(0, limitMs - silentMs));
    this.#timer = this.#options.timers.after(nextMs, () => this.check());
  }

  /** Call this when the tasks of an allocation have changed. */
  changed(allocId: string): void {
    this.#options.deadlines.changed(allocId);
  }

  close(): void {
    this.#isClosed = true;
    this.#options.deadlines.close();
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
      return [{ runner, limitMs: silenceLimitMs(stopWithoutServerNs) }];
    });
  }
}
