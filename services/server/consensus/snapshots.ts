import { type Failure, type Logger, type Result, type TimerHandle, type Timers } from "#core/base";
import type { PersistedState } from "#core/fsm";
import type { SnapshotDescription } from "#core/raft";
import type { SnapshotFile } from "#server/snapshot";
import { type SnapshotHead, snapshotPieces } from "./snapshot-format.ts";

const LOG_BYTES_MIN = 64 * 1024 * 1024;
/**
 * The fixed cost of replaying an entry, expressed as the number of snapshot bytes that could be written in the same
 * time.
 */
const ENTRY_COST_BYTES = 2 * 1024;
const RETRY_FIRST_MS = 10_000;
const RETRY_MAX_MS = 600_000;

/** The place where snapshots of the state are stored. */
export interface SnapshotPort {
  /** Resolves when the snapshot is durable. An abort ends the write soon and leaves nothing behind. */
  write(
    position: { readonly index: number; readonly term: number },
    pieces: Iterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<Result<SnapshotFile>>;
}

export interface SnapshotsPorts {
  readonly snapshots: SnapshotPort;
  readonly timers: Timers;
  readonly logger: Logger;
  /** Returns the state after the last applied entry. Its pieces are read over many turns of the event loop. */
  readonly freeze: () => { readonly head: SnapshotHead; readonly state: PersistedState };
  readonly saved: (snapshot: SnapshotDescription) => void;
}

export interface SnapshotRules {
  /** The minimum number of entries between two snapshots, unless the log has grown by 64 MiB before that. */
  readonly snapshotThreshold: number;
  /** The minimum time between two snapshots, unless the log has grown by 64 MiB and by the size of the last one. */
  readonly snapshotIntervalMs?: number;
}

/** Decides when to write a snapshot, and makes sure that only one is being written at a time. */
export class Snapshots {
  readonly #ports: SnapshotsPorts;
  readonly #rules: SnapshotRules;
  readonly #abort = new AbortController();
  #latest: Pick<SnapshotDescription, "index" | "bytes">;
  #previousIndex = 0;
  #entries = 0;
  #logBytes = 0;
  #writing: Promise<void> | undefined = undefined;
  #retry: TimerHandle | undefined = undefined;
  #pause: TimerHandle | undefined = undefined;
  #failures = 0;
  #isLatestLost = false;

  constructor(ports: SnapshotsPorts, rules: SnapshotRules, latest: SnapshotDescription | undefined) {
    this.#ports = ports;
    this.#rules = rules;
    this.#latest = latest ?? { index: 0, bytes: 0 };
  }

  /** The index of the last entry in the older of the two snapshots that are kept. */
  get previousIndex(): number {
    return this.#previousIndex;
  }

  /** Counts an applied entry, and takes a snapshot if one is due. Call it after every entry. */
  applied(bytes: number): void {
    this.#entries++;
    this.#logBytes += bytes;
    if (this.#isDue) this.take();
  }

  /**
   * Writes a snapshot, unless one is being written already, nothing has changed, or the last attempt has just failed.
   */
  take(): void {
    const isStopped = this.#abort.signal.aborted;
    if (isStopped || this.#writing || this.#retry || (this.#entries === 0 && !this.#isLatestLost)) return;
    this.#writing = this.#write().finally(() => (this.#writing = undefined));
  }

  /** Call this when the file of the latest snapshot is gone or damaged. It is replaced even if nothing has changed. */
  replaceLost(): void {
    if (!this.#isLatestLost)
      this.#ports.logger.log("warn", "the newest snapshot is lost or damaged, so another one is written", {
        hint: "check the disk of data_dir",
      });
    this.#isLatestLost = true;
    this.take();
  }

  /** Call this when a snapshot from the leader has replaced the state. */
  installed(snapshot: SnapshotDescription): void {
    this.#isLatestLost = false;
    this.#latest = snapshot;
    this.#entries = 0;
    this.#logBytes = 0;
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    this.#retry?.cancel();
    this.#pause?.cancel();
    await this.#writing;
  }

  /**
   * Whether the next snapshot is due. Writing one takes time in proportion to the size of the state, so it is due when
   * the log has grown by the size of the last snapshot. Each entry counts 2 KiB more than its data, for the work of
   * replaying it. With this rule, snapshots cost a fixed share of all writes, no matter how large the state is. By this
   * rule alone, a small state would be written every few entries, so the log must also have grown by the configured
   * number of entries or by 64 MiB. In the pause after a snapshot, only the disk space of the log counts, because
   * thousands of writes per second would otherwise cause a snapshot every few seconds.
   */
  get #isDue(): boolean {
    const isLogLarge = this.#logBytes >= LOG_BYTES_MIN;
    if (this.#pause) return isLogLarge && this.#logBytes >= this.#latest.bytes;
    const workBytes = this.#logBytes + this.#entries * ENTRY_COST_BYTES;
    return workBytes >= this.#latest.bytes && (this.#entries >= this.#rules.snapshotThreshold || isLogLarge);
  }

  #beginPause(): void {
    const { snapshotIntervalMs } = this.#rules;
    if (!snapshotIntervalMs) return;
    this.#pause?.cancel();
    this.#pause = this.#ports.timers.after(snapshotIntervalMs, () => {
      this.#pause = undefined;
      if (this.#isDue) this.take();
    });
  }

  async #write(): Promise<void> {
    const { snapshots, freeze } = this.#ports;
    const { head, state } = freeze();
    const [entries, logBytes] = [this.#entries, this.#logBytes];
    this.#entries = 0;
    this.#logBytes = 0;
    try {
      const written = await snapshots.write(head, snapshotPieces(head, state), this.#abort.signal);
      if (this.#abort.signal.aborted) return;
      if (written.ok) return this.#succeeded(head, written.value);
      this.#entries += entries;
      this.#logBytes += logBytes;
      this.#failed(written.failure);
    } finally {
      state[Symbol.dispose]();
    }
  }

  #succeeded(head: SnapshotHead, { file: id, bytes, hash }: SnapshotFile): void {
    if (this.#failures > 0) this.#ports.logger.log("info", "snapshots can be written again", { file: id });
    this.#failures = 0;
    if (head.index < this.#latest.index) return;
    if (!this.#isLatestLost) this.#previousIndex = this.#latest.index;
    this.#isLatestLost = false;
    this.#latest = { index: head.index, bytes };
    this.#beginPause();
    this.#ports.saved({ id, ...head, bytes, hash });
  }

  /** Reports the first of several failures in a row, and tries again later. */
  #failed({ message, hint }: Failure): void {
    const { logger, timers } = this.#ports;
    if (this.#failures === 0) logger.log("warn", message, { hint });
    const delayMs = Math.min(RETRY_FIRST_MS * 2 ** this.#failures, RETRY_MAX_MS);
    this.#failures++;
    this.#retry = timers.after(delayMs, () => {
      this.#retry = undefined;
      this.take();
    });
  }
}
