/** The thread of the file guard. It uses neither a disk nor the thread pool, because tasks can block both. */
import { setTimeout as sleep } from "node:timers/promises";
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { CgroupPause } from "#client/cgroup";
import type { GuardOrder, GuardReport } from "./file-guard.ts";
import { busyThread, type FileWait, fileWaitOf, pathsOfCall, threadsOf, waitsElsewhere } from "./file-waits.ts";
import { attempt, read } from "./proc.ts";
import { isWorking, provenHolders, type Suspect, updated } from "./suspects.ts";

const LOOK_EVERY_MS = 250;
const STEP_MS = 20;
/** Shorter waits for a lock are normal. */
const LOCK_PATIENCE_MS = 60;
/** Other waits are usually caused by the disk, so only the owner of the file is disturbed, later and briefly. */
const OTHER_PATIENCE_MS = 400;
const OTHER_SEARCH_MS = 300;
/** The search for the holder of a lock starts afresh after this time. */
const LOCK_SEARCH_MS = 10_000;
/** The tasks of other allocations have this long to rule themselves out before they are paused. */
const GRACE_MS = 150;
const NEW_PAUSES_PER_STEP_MAX = 8;
/** A task that causes another wait within `REPEAT_MS` stays paused this long, so that the node can catch up. */
const CATCH_UP_MS = 1_000;
const REPEAT_MS = 5_000;

interface Run {
  readonly cgroup: string;
  blamedAtMs?: number;
}

interface Paused {
  readonly pause: CgroupPause;
  /** The waiting threads for whose sake the run is paused, and the timers of its catch-up times. */
  readonly reasons: Set<unknown>;
}

const runs = new Map<string, Run>();
const paused = new Map<string, Paused>();
/** The threads that are being helped. All waits that are not for a lock share the entry 0. */
const helped = new Set<number>();
const pids: number[] = [];
const port = parentPort as MessagePort;

port.on("message", (order: GuardOrder) => {
  if ("pids" in order) pids.splice(0, pids.length, ...order.pids);
  else if (order.cgroup) runs.set(order.runId, { cgroup: order.cgroup });
  else runs.delete(order.runId);
});
setInterval(look, LOOK_EVERY_MS);

function look(): void {
  if (runs.size === 0) return;
  for (const wait of threadsOf(pids).flatMap((thread) => fileWaitOf(thread) ?? [])) {
    const key = wait.isLock ? wait.thread : 0;
    if (helped.has(key)) continue;
    helped.add(key);
    void help(wait).finally(() => helped.delete(key));
  }
}

async function help(first: FileWait): Promise<void> {
  await sleep(first.isLock ? LOCK_PATIENCE_MS : OTHER_PATIENCE_MS);
  const wait = fileWaitOf(first.thread);
  // Many short waits for a lock do as much harm as a long one.
  if (wait === undefined || (wait.id !== first.id && !(first.isLock && wait.isLock))) return;
  const startMs = performance.now();
  const owner = allocationOf(wait);
  if (!wait.isLock && owner === undefined) return;
  const suspects = findSuspects(wait, owner);
  const costMs = performance.now() - startMs;
  await follow(wait, suspects, owner);
  for (const runId of paused.keys()) release(runId, wait);
  // A slow disk must not keep this thread searching all the time.
  if (!wait.isLock) await sleep(4 * costMs);
}

function findSuspects(wait: FileWait, owner: string | undefined): Suspect[] {
  const known = [...runs];
  return threadsOf().flatMap((thread) => {
    const busy = busyThread(thread);
    if (busy === undefined || (busy.isKernel && !wait.isInner)) return [];
    const cgroups = read(thread, "cgroup");
    const runId = known.find(([, { cgroup }]) => cgroups.includes(cgroup))?.[0];
    const isOwner = owner !== undefined && runId?.startsWith(owner) === true;
    return { ...busy, cgroups, runId, isOwner, workMs: 0, isRuledOut: false };
  });
}

/** The id of an allocation names its folder, and is the start of the ids of its runs. */
function allocationOf({ thread }: FileWait): string | undefined {
  const ids = pathsOfCall(thread).flatMap((path) => path.match(/(?<=\/)[0-9a-f-]{36}/g) ?? []);
  return ids.find((id) => [...runs.keys()].some((runId) => runId.startsWith(id)));
}

/** Keeps tasks paused for as long as they have a call that may hold the lock and that needs a processor. */
async function follow(wait: FileWait, found: readonly Suspect[], owner: string | undefined): Promise<void> {
  const [startMs, limitMs] = [performance.now(), wait.isLock ? LOCK_SEARCH_MS : OTHER_SEARCH_MS];
  let suspects = found;
  for (let waitedMs = 0; waitedMs < limitMs; waitedMs = performance.now() - startMs) {
    const due = suspects.filter((each) => isDueForPause(each, wait, waitedMs));
    forgetExpiredPauses();
    const wasPaused = new Set<string | undefined>(paused.keys());
    const held = pauseOnly(due, wait);
    await sleep(STEP_MS);
    const isPaused = ({ runId = "", state }: Suspect) =>
      paused.has(runId) && (wasPaused.has(runId) || state === "queued");
    suspects = suspects.map((suspect) => updated(suspect, isPaused(suspect)));
    if (fileWaitOf(wait.thread)?.id !== wait.id) return wait.isLock ? blame(held) : undefined;
    if (!wait.isLock || owner === undefined) continue;
    // Huge writes make other programs wait for the disk, which must not excuse the writer.
    if (!wait.isInner) suspects = suspects.filter((suspect) => !isBystander(suspect, owner));
    if (provenHolders(suspects, waitedMs).filter(kill).length > 0) return;
  }
  if (wait.isLock) report({ kind: "stuck", path: pathsOfCall(wait.thread).find(Boolean) ?? "" });
}

function isDueForPause(suspect: Suspect, { isLock }: FileWait, waitedMs: number): boolean {
  if (suspect.isRuledOut) return false;
  if (isLock) return (suspect.isOwner || waitedMs > GRACE_MS) && isWorking(suspect);
  return suspect.isOwner && waitedMs > GRACE_MS && suspect.state === "runnable";
}

function isBystander({ runId, isRuledOut, state, thread }: Suspect, owner: string): boolean {
  return runId === undefined && !isRuledOut && state === "waiting" && waitsElsewhere(thread, owner);
}

/** Returns the runs that are now paused for `wait`, each with one of its threads. */
function pauseOnly(suspects: readonly Suspect[], wait: FileWait): Map<string, Suspect> {
  const wanted = new Map(suspects.flatMap((suspect) => (suspect.runId ? [[suspect.runId, suspect]] : [])));
  for (const runId of paused.keys()) if (!wanted.has(runId)) release(runId, wait);
  const sizeMax = paused.size + NEW_PAUSES_PER_STEP_MAX;
  for (const [runId, { cgroups }] of wanted) {
    const run = paused.has(runId) || paused.size >= sizeMax ? undefined : runs.get(runId);
    const pause = run && attempt(() => CgroupPause.begin(workerData as string, run.cgroup, cgroups));
    if (pause) paused.set(runId, { pause, reasons: new Set() });
    if (!paused.get(runId)?.reasons.add(wait)) wanted.delete(runId);
  }
  return wanted;
}

/** Overlapping waits can outlast a pause. Its task runs again then, and its work must not count against it. */
function forgetExpiredPauses(): void {
  for (const [runId, { pause }] of paused) {
    if (!pause.hasExpired) continue;
    // A shell that has failed may have restored nothing.
    pause.end();
    paused.delete(runId);
  }
}

function release(runId: string, reason: unknown): void {
  const entry = paused.get(runId);
  if (!entry?.reasons.delete(reason) || entry.reasons.size > 0) return;
  entry.pause.end();
  paused.delete(runId);
}

/** The lock was released while these runs were finishing their calls. */
function blame(held: ReadonlyMap<string, Suspect>): void {
  for (const [runId, { isOwner }] of held) {
    const run = runs.get(runId);
    if (run === undefined || (!isOwner && held.size > 1)) continue;
    if (run.blamedAtMs === undefined) report({ kind: "paused", runId });
    else if (performance.now() - run.blamedAtMs < REPEAT_MS) {
      const timer: unknown = setTimeout(() => release(runId, timer), CATCH_UP_MS);
      paused.get(runId)?.reasons.add(timer);
    }
    run.blamedAtMs = performance.now();
  }
}

function kill(runId: string): boolean {
  const pause = paused.get(runId)?.pause;
  if (pause === undefined) return false;
  report({ kind: "killed", runId });
  pause.killMembers();
  return true;
}

function report(message: GuardReport): void {
  port.postMessage(message);
}
