import { failureText, type TaskEvent, type TaskState } from "#core/model";
import { type JobCounts, readAllocationStub, type Store } from "#core/store";
import { clipped } from "./situation.ts";

/** A task that runs again counts as being in a loop while two of its exits lie within this time. */
const LOOP_MS = 5 * 60_000;
const PARTS = { resources: false, taskStates: true };
const RUN_EVENTS = new Set(["Started", "Restart Signaled", "Killing", "Terminated"]);

export interface RestartLoop {
  readonly allocId: string;
  readonly cause: string;
  readonly modifyIndex: number;
  /** The time from which the task counts as recovered, unless it exits again. */
  readonly untilMs: number;
}

/** Decoding task states is costly, so each report is examined only once. */
const examined = new WeakMap<JobCounts, { readonly report: string; readonly loops: readonly RestartLoop[] }>();

/**
 * Finds a task of a job that keeps exiting. Its allocation counts as running, so the counts of the job do not show it.
 * Such an allocation reports every restart, so it is enough to examine the one that has reported last.
 */
export function restartLoopOf(store: Store, job: JobCounts | undefined, nowMs: number): RestartLoop | undefined {
  const [{ allocations }, slot] = [store, job?.lastRestlessSlot];
  if (!job || slot === undefined || !allocations.isUsedAt(slot)) return undefined;
  if (allocations.versionAt(slot).jobCounts !== job || !allocations.isLiveAt(slot)) return undefined;
  const report = `${slot} ${allocations.columns.modifyIndex.get(slot)}`;
  if (examined.get(job)?.report !== report) examined.set(job, { report, loops: loopsAt(store, slot) });
  return examined.get(job)?.loops.find(({ untilMs }) => nowMs < untilMs);
}

function loopsAt(store: Store, slot: number): RestartLoop[] {
  const { id: allocId, modifyIndex, taskStates } = readAllocationStub(store, slot, PARTS);
  return Object.entries(taskStates ?? {}).flatMap(([task, state]) => {
    const [previous, event] = ownExits(state).slice(-2);
    if (!previous || !event || state.state === "dead") return [];
    const cause = `${clipped(failureText({ task, event }))}. The task keeps restarting`;
    const isWaiting = state.events?.at(-1)?.type === "Restarting";
    return { allocId, cause, modifyIndex, untilMs: isWaiting ? Infinity : previous.timeMs + LOOP_MS };
  });
}

/** Returns the exits that nobody has asked for. */
function ownExits({ events }: TaskState): TaskEvent[] {
  const runs = (events ?? []).filter(({ type }) => RUN_EVENTS.has(type));
  return runs.filter(({ type }, at) => type === "Terminated" && runs[at - 1]?.type === "Started");
}
