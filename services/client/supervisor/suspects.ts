/**
 * The kernel does not say who holds a lock. But the holder has been in one system call ever since the wait began, so all
 * other threads of the machine can be ruled out one by one.
 */
import { type BusyThread, busyThread, effortMsOf } from "./file-waits.ts";

/** The effort (see `effortMsOf`) that the calls of a task may need during one wait, apart from the longest call. */
const QUEUED_WORK_MAX_MS = 500;
/** No task is killed for a shorter wait. A much longer one would make the node miss its heartbeat. */
const TOLERATED_WAIT_MS = 5_000;
/** Only a call that handles tens of megabytes or more needs this much effort, however slow the disk is. */
const HUGE_CALL_MS = 250;
/** A sleeping call that has needed less effort than this may be an ordinary one that waits for the disk. */
const ORDINARY_CALL_MS = 10;
/** The kernel slows a fast writer down with sleeps of up to 200 ms. */
const WRITER_SLEEP_MS = 250;

export interface Suspect extends BusyThread {
  /** Undefined if the thread belongs to no task. */
  readonly runId: string | undefined;
  /** Whether the awaited file is in the allocation of this thread. */
  readonly isOwner: boolean;
  /** The content of /proc/PID/cgroup. */
  readonly cgroups: string;
  /** The effort that its call has needed during the wait. */
  readonly workMs: number;
  /** The time at which it was last seen to use the processor. */
  readonly ranAtMs?: number | undefined;
  readonly isRuledOut: boolean;
}

/** Looks at a thread again. Its work counts only while its task `isPaused`, because it cannot begin new calls then. */
export function updated(suspect: Suspect, isPaused: boolean): Suspect {
  if (suspect.isRuledOut) return suspect;
  const now = busyThread(suspect.thread);
  const effortMs = now?.effortMs ?? effortMsOf(suspect.thread);
  const workMs = suspect.workMs + (isPaused ? Math.max(0, effortMs - suspect.effortMs) : 0);
  const hasLeft = now?.calls !== suspect.calls || (!isPaused && hasComputed(suspect, now));
  const ranAtMs = effortMs > suspect.effortMs ? performance.now() : suspect.ranAtMs;
  return { ...suspect, ranAtMs, state: now?.state ?? suspect.state, effortMs, workMs, isRuledOut: hasLeft };
}

/** Whether a call advances, or would if it had a processor. One that the disk has stalled does not. */
export function isWorking({ state, ranAtMs }: Suspect): boolean {
  return state === "runnable" || (ranAtMs !== undefined && performance.now() - ranAtMs < WRITER_SLEEP_MS);
}

function mayWaitForDisk(suspect: Suspect): boolean {
  return suspect.state === "waiting" && (suspect.workMs < ORDINARY_CALL_MS || !isWorking(suspect));
}

/** The kernel only estimates the user time, which can therefore grow a little even during a system call. */
function hasComputed(before: BusyThread, now: BusyThread): boolean {
  return now.userTicks - before.userTicks > Math.max(1, now.systemTicks - before.systemTicks);
}

/** Returns the runs whose own work, and nothing else, explains why a lock has not been released for `waitedMs`. */
export function provenHolders(suspects: readonly Suspect[], waitedMs: number): string[] {
  if (waitedMs <= TOLERATED_WAIT_MS) return [];
  const active = suspects.filter(({ isRuledOut, state }) => !isRuledOut && state !== "queued");
  const hasOwner = active.some(({ isOwner }) => isOwner);
  // Another allocation can hold the lock only with the help of the owner, so it cannot excuse the owner.
  const holders = hasOwner ? active.filter(({ isOwner, runId }) => isOwner || runId === undefined) : active;
  if (holders.some((holder) => holder.runId === undefined || mayWaitForDisk(holder))) return [];
  const runs = [...new Set(holders.flatMap(({ runId }) => runId ?? []))];
  if (!hasOwner && runs.length > 1) return [];
  return runs.filter((run) => {
    const isOfRun = ({ runId }: Suspect): boolean => runId === run;
    const hasHugeCall = holders.filter(isOfRun).some(({ workMs }) => workMs > HUGE_CALL_MS);
    if (hasHugeCall) return true;
    const [, ...others] = suspects.filter(isOfRun).sort((left, right) => right.workMs - left.workMs);
    return others.reduce((sum, { workMs }) => sum + workMs, 0) > QUEUED_WORK_MAX_MS;
  });
}
