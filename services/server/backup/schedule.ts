import { type Clock, err, failureOf, type Logger, ok, orThrow, type TimerHandle, type Timers } from "#core/base";
import type { Backups } from "./backups.ts";
import type { ScratchFile } from "./scratch-file.ts";

/** The pause after a periodic snapshot has failed, unless the interval is shorter. */
const RETRY_MS = 60_000;
/** A new leader waits this long before it looks for the latest snapshot, because it has more urgent work. */
const FIRST_LOOK_MS = 1000;
/** The maximum time between two checks of the stored snapshots. It is limited because timers cannot wait for weeks. */
const WAIT_MAX_MS = 24 * 60 * 60_000;
const TIME_IN_NAME = /^(\d{4}-\d\d-\d\dT\d\d)(\d\d)(\d\dZ)\.snap$/;

/** The place where periodic snapshots are kept. Its methods throw on failure. */
export interface Destination {
  /** Whether the destination may be on the same disk as the data directory. */
  readonly isLocal: boolean;
  readonly description: string;
  list(prefix: string, signal: AbortSignal): Promise<string[]>;
  /** Stores an archive. Its name must not appear in `list` until the whole archive is stored. */
  put(name: string, archive: ScratchFile, signal: AbortSignal): Promise<void>;
  remove(name: string, signal: AbortSignal): Promise<void>;
}

export interface ScheduleOptions {
  readonly destination: Destination;
  readonly intervalMs: number;
  /** The number of snapshots to keep. With 0, none are removed. */
  readonly retain: number;
}

interface SchedulePorts {
  readonly backups: Backups;
  readonly clusterId: () => string;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/**
 * Saves periodic snapshots while this server leads. The time of the next one is derived from the names of the stored
 * ones, so the schedule survives restarts.
 */
export class BackupSchedule {
  readonly #options: ScheduleOptions;
  readonly #ports: SchedulePorts;
  #term: AbortController | undefined;
  #timer: TimerHandle | undefined;

  constructor(options: ScheduleOptions, ports: SchedulePorts) {
    this.#options = options;
    this.#ports = ports;
  }

  lead(isLeading: boolean): void {
    this.#term?.abort();
    this.#timer?.cancel();
    this.#term = isLeading ? new AbortController() : undefined;
    if (this.#term) this.#runAfter(FIRST_LOOK_MS, this.#term.signal);
  }

  #runAfter(delayMs: number, signal: AbortSignal): void {
    if (!signal.aborted)
      this.#timer = this.#ports.timers.after(Math.min(delayMs, WAIT_MAX_MS), () => void this.#run(signal));
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { destination, intervalMs } = this.#options;
    try {
      this.#runAfter(await this.#saveIfDue(signal), signal);
    } catch (error) {
      if (signal.aborted) return;
      const { message, hint = "check the snapshots block; the leader tries again within a minute" } = failureOf(error);
      this.#ports.logger.log("error", `periodic snapshots to ${destination.description} fail: ${message}`, { hint });
      this.#runAfter(Math.min(RETRY_MS, intervalMs), signal);
    }
  }

  /** Saves a snapshot if one is due, and removes old ones. Returns the time until the next snapshot is due. */
  async #saveIfDue(signal: AbortSignal): Promise<number> {
    const { destination, intervalMs, retain } = this.#options;
    const [clusterId, nowMs] = [this.#ports.clusterId(), this.#ports.clock.nowMs()];
    if (clusterId === "") return FIRST_LOOK_MS;
    // The cluster id is not part of a snapshot. A cluster that was restored from another cluster's snapshot therefore
    // has its own prefix, and never removes the other's files.
    const prefix = `drover-${clusterId.slice(0, 8)}-`;
    const ageMs = (name: string): number => nowMs - timeOf(name.slice(prefix.length));
    const names = (await destination.list(prefix, signal)).filter((name) => ageMs(name) >= 0);
    const newestFirst = names.toSorted((left, right) => ageMs(left) - ageMs(right));
    const [newest] = newestFirst;
    if (newest !== undefined && ageMs(newest) < intervalMs) return intervalMs - ageMs(newest);
    await this.#save(`${prefix}${new Date(nowMs).toISOString().replaceAll(/:|\.\d+/g, "")}.snap`, signal);
    if (retain > 0) for (const name of newestFirst.slice(retain - 1)) await destination.remove(name, signal);
    return intervalMs;
  }

  async #save(name: string, signal: AbortSignal): Promise<void> {
    const { destination } = this.#options;
    const saved = await this.#ports.backups.save(
      (archive) =>
        destination.put(name, archive, signal).then(
          () => ok(archive.bytes),
          (error: unknown) => err("io", failureOf(error).message),
        ),
      { needsDisk: destination.isLocal },
    );
    this.#ports.logger.log("info", "a snapshot was saved", {
      to: destination.description,
      name,
      bytes: orThrow(saved),
    });
  }
}

/** Parses the time in the part of a name after the prefix. Returns NaN if the schedule has not generated the name. */
function timeOf(ending: string): number {
  return Date.parse(TIME_IN_NAME.exec(ending)?.slice(1).join(":") ?? "");
}
