import { shortId } from "#core/base";
import { isTaskPaused, JobWait } from "#core/model";
import { empty } from "#core/schema";
import { readAllocationStub, type Store } from "#core/store";
import { clipped, type Situation, taskArguments } from "./situation.ts";

/** The maximum number of allocations that are examined per job, because decoding their task states is costly. */
const EXAMINED_MAX = 100;

/**
 * Reports one paused task of each group. The allocation of such a task counts as running, so nothing else would report
 * it.
 */
export function pausedTaskWaits({ store, groups, slotsOfGroup }: Situation): JobWait[] {
  const scheduled = groups
    .filter(({ tasks }) => tasks?.some(({ schedule }) => schedule !== null))
    .slice(0, EXAMINED_MAX);
  const share = Math.floor(EXAMINED_MAX / scheduled.length);
  return scheduled.flatMap(({ name }) => {
    const live = (slotsOfGroup.get(name) ?? []).filter((slot) => store.allocations.isLiveAt(slot));
    return live
      .slice(0, share)
      .flatMap((slot) => pauseAt(store, slot) ?? [])
      .slice(0, 1);
  });
}

function pauseAt(store: Store, slot: number): JobWait | undefined {
  const { id, namespace, taskGroup, taskStates } = readAllocationStub(store, slot, {
    resources: false,
    taskStates: true,
  });
  const found = Object.entries(taskStates ?? {}).find(([, state]) => state !== null && isTaskPaused(state));
  if (!found) return undefined;
  const task = clipped(found[0]);
  const isForced = found[1].paused === "force_pause";
  const cause = isForced ? "was paused by hand" : "is outside the hours of its schedule";
  const message = `Task ${JSON.stringify(task)} of allocation ${shortId(id)} ${cause}.`;
  const target = taskArguments(namespace, id, task);
  const remedy = isForced
    ? `Let it follow its schedule with \`drover alloc pause -state=scheduled ${target}\`.`
    : `Start it now with \`drover alloc pause -state=run ${target}\`.`;
  return empty(JobWait, { kind: "task-paused", group: taskGroup, message, remedy });
}
