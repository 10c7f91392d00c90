import { shortId } from "#core/base";
import {
  consulServicesOf,
  FAILING_CHECK_DETAIL,
  failureText,
  isSameVersion,
  JobWait,
  lastTrouble,
  startObstacle,
  type TaskEvent,
} from "#core/model";
import { empty } from "#core/schema";
import { readAllocationStub, servicesAt, type Store } from "#core/store";
import { clipped, jobCommand, type Situation, taskArguments } from "./situation.ts";

/**
 * The maximum number of allocations that are examined for failing checks and restarts, because decoding their task
 * states is costly.
 */
const CHECKED_ALLOCATIONS_MAX = 100;
const PARTS = { resources: false, taskStates: true };
const MEMORY_REMEDY = "The task has run out of memory, so raise `memory` in its `resources` block.";

/** Quotes the newest reason why a pending task of an allocation cannot start, or returns an empty string. */
export function startObstacleAt(store: Store, slot: number): string {
  const newest = startObstacle(readAllocationStub(store, slot, PARTS).taskStates);
  return newest
    ? ` Task ${JSON.stringify(clipped(newest.task))} reported: ${clipped(newest.event.displayMessage)}`
    : "";
}

/** Quotes the reason why an allocation has failed, or returns an empty string. */
export function failureAt(store: Store, slot: number): string {
  const failure = lastTrouble(readAllocationStub(store, slot, PARTS).taskStates);
  if (!failure) return "";
  const reported = ` ${clipped(failureText(failure)).replace(/\.$/, "")}.`;
  return wasOutOfMemory(failure.event) ? `${reported} ${MEMORY_REMEDY}` : reported;
}

function wasOutOfMemory({ details }: TaskEvent): boolean {
  return details?.["oom_killed"] === "true";
}

/**
 * Reports one task that has exited and is waiting to be restarted, and counts the other allocations with such a task.
 * They all count as running in the meantime.
 */
export function restartWaits({ store, slots }: Situation): JobWait[] {
  const running = slots.filter((slot) => store.allocations.isLiveAt(slot));
  const checked = running.slice(0, CHECKED_ALLOCATIONS_MAX);
  const waits = checked.flatMap((slot) => restartWaitAt(store, slot) ?? []);
  const [first] = waits;
  if (first === undefined || waits.length === 1) return waits;
  const count = `${checked.length < running.length ? "At least " : ""}${waits.length} of ${running.length}`;
  return [{ ...first, message: `${count} allocations have a task that is waiting to restart. ${first.message}` }];
}

function restartWaitAt(store: Store, slot: number): JobWait | undefined {
  const { id, namespace, taskGroup, taskStates } = readAllocationStub(store, slot, PARTS);
  for (const [name, state] of Object.entries(taskStates ?? {})) {
    const [exit, restart] = state?.events?.filter(({ type }) => type !== "Alloc Unhealthy").slice(-2) ?? [];
    if (exit?.type !== "Terminated" || restart?.type !== "Restarting") continue;
    const task = clipped(name);
    const message = `Task ${JSON.stringify(task)} of allocation ${shortId(id)} has exited (${clipped(exit.displayMessage)}) and waits for its restart.`;
    const remedy =
      exitRemedy(exit) ?? `Read its errors with \`drover alloc logs -stderr ${taskArguments(namespace, id, task)}\`.`;
    return empty(JobWait, { kind: "task-restart", group: taskGroup, message, remedy });
  }
  return undefined;
}

function exitRemedy(exit: TaskEvent): string | undefined {
  if (wasOutOfMemory(exit)) return MEMORY_REMEDY;
  return exit.details?.["exit_code"] === "0" && exit.signal === 0
    ? 'Services are restarted whenever they exit. Keep the program in the foreground, or use `type = "batch"` to run it once.'
    : undefined;
}

/**
 * Reports one native service with a failing check, whether or not a rollout waits for it. Services in the mesh are left
 * out, because the servers cannot tell whether a check or a proxy keeps them from being ready.
 */
export function serviceWaits({ store: { allocations }, job, slots }: Situation): JobWait[] {
  const running = slots.filter((slot) => allocations.isLiveAt(slot) && allocations.clientAt(slot) === "running");
  for (const slot of running.slice(0, CHECKED_ALLOCATIONS_MAX)) {
    const service = servicesAt(allocations, slot).find(({ notReady, mesh }) => notReady && !mesh);
    if (!service) continue;
    const id = shortId(allocations.idAt(slot));
    const message = `A check of service ${JSON.stringify(clipped(service.name))} does not pass in allocation ${id}.`;
    const remedy = `Read its output with ${jobCommand("alloc checks", { id, namespace: job.namespace })}.`;
    return [empty(JobWait, { kind: "check", group: allocations.groupAt(slot), message, remedy })];
  }
  return [];
}

/**
 * Reports one Consul check that the rollout is waiting for. The allocation with that check counts as running, so
 * nothing else would report it.
 */
export function checkWaits({ store, job, groups, slotsOfGroup }: Situation): JobWait[] {
  const { allocations } = store;
  if (store.latestDeployment(job.namespace, job.id)?.status !== "running") return [];
  const undecided = groups
    .filter((group) => consulServicesOf(group).length > 0)
    .flatMap(({ name }) => slotsOfGroup.get(name) ?? [])
    .filter((slot) => allocations.isLiveAt(slot) && isSameVersion(allocations.jobAt(slot), job))
    .filter((slot) => allocations.healthAt(slot) === "undecided");
  for (const slot of undecided.slice(0, CHECKED_ALLOCATIONS_MAX)) {
    const { id, taskGroup, taskStates } = readAllocationStub(store, slot, PARTS);
    const event = Object.values(taskStates ?? {})
      .flatMap((state) => state?.events ?? [])
      .findLast(({ details }) => details?.[FAILING_CHECK_DETAIL] !== undefined);
    if (!event) continue;
    const message = `The rollout waits for allocation ${shortId(id)}, which reported: ${clipped(event.displayMessage)}`;
    const remedy =
      "Correct the task or its check. The allocation counts as unhealthy once `healthy_deadline` has passed.";
    return [empty(JobWait, { kind: "check", group: taskGroup, message, remedy })];
  }
  return [];
}
