/**
 * Raft's write-ahead log on a real disk. It runs `#core/log` in a separate worker thread.
 *
 * A service uses it like this:
 *
 *     const opened = await openLog({ folder, identity, segmentBytes, snapshotIndex, listener });
 *     if (isNewLog(opened)) { opened.log.append(bootstrapBatch(bootstrap(configuration))); wait for durable(0); }
 *     new Raft(options, recoveredState(opened, snapshot))     // for a new cluster: bootstrap(configuration)
 *     for each `persist` effect:  opened.log.append(effect)
 *     listener.durable(epoch, index, term) →  raft.step({ type: "durable", epoch, index, term }, now)
 *     for each `release` effect:  opened.log.release(effect.before)
 *     on shutdown:                await opened.log.close()
 *
 * Batches that arrive in the same turn of the event loop, or while the disk is busy, share one write and one sync.
 *
 * If `listener.fatal` is called, a write or a sync has failed. Stop the process at once and do not close anything. The
 * next start finds out what is on disk. Only one process may open a folder at a time, so the caller must hold the
 * lock of the data directory. At the start, write each of `recovery.findings` to the agent's log.
 */
import { mkdirSync } from "node:fs";
import { err, type Failure, failureOf, ok, type Result } from "#core/base";
import { collectLog, type LogIdentity, lossAdvice, lossOf, type Recovery } from "#core/log";
import { type Entry, packEntries, type RecoveredState, type SnapshotDescription } from "#core/raft";
import { LogHandle, type LogListener, type PersistBatch } from "./handle.ts";
import { RealDisk } from "./real-disk.ts";

export { LogHandle, type PersistBatch } from "./handle.ts";
export { RealDisk } from "./real-disk.ts";
export { isOutOfSpace } from "./room.ts";

export const SEGMENT_BYTES = 64 * 1024 * 1024;
export const DEV_SEGMENT_BYTES = 1024 * 1024;

export interface OpenLogOptions {
  readonly folder: string;
  readonly identity: LogIdentity;
  readonly segmentBytes: number;
  /** The index of the latest durable snapshot, or 0 without one. The log may begin after it. */
  readonly snapshotIndex: number;
  readonly listener: LogListener;
  /**
   * True if no other server has the entries of this log. A log that has lost entries is then refused, because nobody
   * could restore them.
   */
  readonly isOnlyServer?: boolean;
}

export interface OpenedLog {
  readonly log: LogHandle;
  readonly recovery: Recovery;
  /** The entries in the log, in order. Some of them may be in the snapshot too. */
  readonly entries: readonly Entry[];
}

/** Recovers the log in `folder`, which is created if necessary, and starts its worker. */
export async function openLog(options: OpenLogOptions): Promise<Result<OpenedLog>> {
  try {
    const collected = recoverFolder(options);
    if (!collected.ok) return collected;
    const { recovery, entries } = collected.value;
    const { folder, segmentBytes, identity, listener } = options;
    const loss = options.isOnlyServer ? lossOf(recovery, options.snapshotIndex) : undefined;
    if (loss !== undefined)
      return err("corrupt", `raft log in ${folder}: ${loss.message}`, { hint: lossAdvice(loss, folder) });
    const log = new LogHandle({ folder, segmentBytes, identity, recovery }, listener);
    await log.ready;
    return ok({ log, recovery, entries });
  } catch (error) {
    return { ok: false, failure: ioFailure(error, options.folder) };
  }
}

function recoverFolder(options: OpenLogOptions): ReturnType<typeof collectLog> {
  mkdirSync(options.folder, { recursive: true, mode: 0o700 });
  const disk = new RealDisk(options.folder);
  try {
    return collectLog(disk, options.identity, options.snapshotIndex);
  } finally {
    disk.close();
  }
}

function ioFailure(error: unknown, folder: string): Failure {
  const reason = failureOf(error);
  return { ...reason, code: "io", message: `raft log in ${folder}: ${reason.message}` };
}

/** True if the folder does not contain a log yet. */
export function isNewLog(opened: OpenedLog): boolean {
  return opened.recovery.hardState.term === 0 && opened.entries.length === 0 && opened.recovery.findings.length === 0;
}

/** The first batch of a new cluster's log. Its epoch is 0, which core/raft never uses. */
export function bootstrapBatch(state: RecoveredState): PersistBatch {
  const { hardState, entries } = state;
  const last = entries.at(-1);
  const position = { index: last?.index ?? 0, term: last?.term ?? 0 };
  return { epoch: 0, ...position, truncateAfter: undefined, reset: undefined, hardState, runs: packEntries(entries) };
}

/** The state from which core/raft starts. `snapshot` is the one from which the state machine was restored. */
export function recoveredState(opened: OpenedLog, snapshot: SnapshotDescription | undefined): RecoveredState {
  const { term, vote, mustReach } = opened.recovery.hardState;
  return { hardState: { term, vote, mustReach }, snapshot, entries: opened.entries };
}
