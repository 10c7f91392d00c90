import { mkdir, rename, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  type Clock,
  err,
  type Failure,
  type FailureCode,
  failure,
  failureOf,
  isCausedByNode,
  ok,
  type Result,
  type Timers,
} from "#core/base";
import { type AnswerFrame, DISK_TRANSFER_MS } from "#core/rpc";
import { syncInBackground } from "#client/state";
import { isDiskFull, removeTree, syncTree } from "#client/task";
import { sleep } from "#client/waiting";
import { DiskWriter, type Received } from "./receive.ts";

const SILENCE_MS = 60_000;
const RETRY_FIRST_MS = 250;
const RETRY_MAX_MS = 5_000;
/** The maximum number of failed attempts. Those in which a node or server is not ready or in trouble do not count. */
const FAULTS_MAX = 5;

const ROOM_CHECK_MS = 1_000;
/**
 * The maximum wait for free space before the transfer is retried anyway. The disk may have run out of quota or inodes,
 * which the amount of free space does not show.
 */
const ROOM_WAIT_MS = 300_000;
const MIB = 2 ** 20;
const NO_ROOM = failure("io", "the disk of this node is full; free space on it, or stop the allocation");

const FINAL: ReadonlySet<FailureCode> = new Set(["not_found", "denied", "too_large", "corrupt", "not_built"]);
const NOT_READY: ReadonlySet<FailureCode> = new Set([
  "conflict",
  "too_many",
  "no_path",
  "no_leader",
  "unavailable",
  "timeout",
]);

export interface Fetch {
  /** The folder of the new allocation, which must not exist yet. */
  readonly root: string;
  readonly tasks: readonly string[];
  readonly sizeMib: number;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly signal: AbortSignal;
  open(signal: AbortSignal): AsyncIterable<AnswerFrame>;
  /** Called once for each kind of failure after which the transfer is tried again. */
  delayed(reason: Failure): void;
}

/** Returns the folder that holds the data of an allocation until the transfer is complete. */
export function stagingOf(root: string): string {
  return `${root}.incoming`;
}

/** Creates the folder of an allocation with all data of its predecessor, or does not create it at all. */
export async function fetchDisk(fetch: Fetch): Promise<Result<Received>> {
  const { clock, signal } = fetch;
  let deadlineMs = clock.monotonicMs() + DISK_TRANSFER_MS;
  const told = new Set<FailureCode>();
  let wasFull = false;
  for (let faults = 0, delayMs = RETRY_FIRST_MS; !signal.aborted; delayMs = Math.min(2 * delayMs, RETRY_MAX_MS)) {
    const roomBytes = await freeBytes(fetch).catch(() => 0);
    const fetched = await attempt(fetch, deadlineMs);
    if (!fetched.ok && isDiskFull(fetched.failure)) {
      // The other node still has the data, so the tasks must not start without it. Keep retrying until the data fits or
      // that node discards it.
      if (!wasFull) fetch.delayed(NO_ROOM);
      wasFull = true;
      await awaitRoom(fetch, roomBytes);
      deadlineMs = clock.monotonicMs() + DISK_TRANSFER_MS;
      continue;
    }
    if (fetched.ok || signal.aborted || FINAL.has(fetched.failure.code)) return fetched;
    const { code, message } = fetched.failure;
    if (clock.monotonicMs() >= deadlineMs)
      return err("timeout", `it has not arrived within ${DISK_TRANSFER_MS / 60_000} minutes: ${message}`);
    if (!NOT_READY.has(code) && !isCausedByNode(fetched.failure) && ++faults === FAULTS_MAX) return fetched;
    if (!told.has(code)) fetch.delayed(fetched.failure);
    told.add(code);
    await sleep(fetch.timers, delayMs, signal);
  }
  return err("cancelled", "the allocation was stopped");
}

async function attempt(fetch: Fetch, deadlineMs: number): Promise<Result<Received>> {
  const staging = stagingOf(fetch.root);
  // The private outer folder keeps the files' owners from tampering with them while root is still writing.
  const inner = join(staging, "allocation");
  try {
    await removeTree(staging);
    await mkdir(staging, 0o700);
    // The folder arrives closed, and `admitData` decides whether to open it.
    await mkdir(inner, 0o700);
    const received = await new DiskWriter(inner, fetch.tasks, await bytesMax(fetch)).write(
      framesWithTimeout(fetch, deadlineMs),
    );
    // Sync before the rename. Otherwise, a power failure could leave the renamed folder without its content.
    await syncTree(inner, fetch.signal);
    await rename(inner, fetch.root);
    // The old node deletes its copy once the tasks run, so a power failure must not undo the rename after that.
    await syncInBackground(dirname(fetch.root));
    return ok(received);
  } catch (thrown) {
    return { ok: false, failure: failureOf(thrown) };
  } finally {
    // If this fails, the next attempt or the end of the allocation removes the folder.
    await removeTree(staging).catch(() => undefined);
  }
}

/**
 * Returns the size limit of a transfer. Tasks can exceed their `ephemeral_disk` size, so a larger disk is accepted if
 * it fits into half of the free space.
 */
async function bytesMax(fetch: Fetch): Promise<number> {
  return Math.max(fetch.sizeMib * MIB, (await freeBytes(fetch)) / 2);
}

async function freeBytes({ root }: Fetch): Promise<number> {
  const { bavail, bsize } = await statfs(dirname(root));
  return bavail * bsize;
}

/**
 * Waits until more space is free than the last attempt had. Retrying sooner would only fill the disk again, which harms
 * the other tasks of the node.
 */
async function awaitRoom(fetch: Fetch, insufficientBytes: number): Promise<void> {
  for (let waitedMs = 0; waitedMs < ROOM_WAIT_MS && !fetch.signal.aborted; waitedMs += ROOM_CHECK_MS) {
    await sleep(fetch.timers, ROOM_CHECK_MS, fetch.signal);
    if ((await freeBytes(fetch).catch(() => 0)) > insufficientBytes + MIB) return;
  }
}

/** Reads the frames, and hangs up if they stop coming, if the deadline passes, or if the allocation is stopped. */
async function* framesWithTimeout(fetch: Fetch, deadlineMs: number): AsyncGenerator<AnswerFrame> {
  const { clock, timers, signal } = fetch;
  const call = new AbortController();
  const hangUp = (): void => call.abort();
  let silence = timers.after(SILENCE_MS, hangUp);
  signal.addEventListener("abort", hangUp);
  try {
    for await (const frame of fetch.open(call.signal)) {
      silence.cancel();
      if (signal.aborted || clock.monotonicMs() >= deadlineMs) return;
      yield frame;
      silence = timers.after(SILENCE_MS, hangUp);
    }
  } finally {
    silence.cancel();
    signal.removeEventListener("abort", hangUp);
    hangUp();
  }
}
