import { ok, type Result } from "#core/base";
import {
  admitData,
  closeAllocDirectory,
  makeAllocDirectory,
  makeContainerAllocDirectory,
  makeContainerDirectory,
  makeTaskDirectory,
  writePayload,
} from "#client/task";
import { ownerOf, ownersOf, runsImage } from "../launch.ts";
import type { AllocContext, AllocHook, HookResult, TaskHook } from "./contract.ts";

export const stickyData: AllocHook = {
  name: "sticky-data",
  repeats: "never",
  isNeeded: ({ allocation, group: { ephemeralDisk } }) =>
    allocation.previousAllocation !== "" && (ephemeralDisk?.sticky === true || ephemeralDisk?.migrate === true),
  run: async (context) => resultOf(await admitData(context.places, { staysClosed: accessOf(context).isClosed })),
};

/** Creates the allocation's folders. It runs before every start, because the last run may have damaged them. */
export const allocFolders: AllocHook = {
  name: "alloc-folders",
  repeats: "every-start",
  isNeeded: () => true,
  run(context) {
    const { environment, places } = context;
    const { isClosed, gid } = accessOf(context);
    const closed = isClosed ? closeAllocDirectory(places, gid) : ok(undefined);
    if (!closed.ok) return resultOf(closed);
    return resultOf(
      (context.group.tasks ?? []).some((task) => runsImage(task, environment))
        ? makeContainerAllocDirectory(places)
        : makeAllocDirectory(places, ownersOf(context, environment)),
    );
  },
};

/**
 * Decides who may enter the allocation's folder. An isolated task can leave a setuid program there, with which a user
 * of the node could become the task's user and read the secrets of other tasks. Isolated tasks never pass through the
 * folder, but the others do, so it admits the group of their users. A folder has only one group, and therefore stays
 * open if they have several.
 */
function accessOf(context: AllocContext): { readonly isClosed: boolean; readonly gid: number | undefined } {
  const { environment } = context;
  const tasks = context.group.tasks ?? [];
  const plain = tasks.filter(({ driver }) => environment.drivers.get(driver)?.capabilities.filesystem === "none");
  const gids = [...new Set(plain.flatMap((task) => ownerOf({ ...context, task }, environment)?.gid ?? []))];
  return { isClosed: plain.length < tasks.length && gids.length <= 1, gid: gids[0] };
}

export const taskFolders: TaskHook = {
  name: "task-folders",
  repeats: "every-start",
  isNeeded: () => true,
  run: (context) =>
    resultOf(
      runsImage(context.task, context.environment)
        ? makeContainerDirectory(context.taskPlaces)
        : makeTaskDirectory(context.taskPlaces, context.owner()),
    ),
};

export const dispatchPayload: TaskHook = {
  name: "dispatch-payload",
  // A power failure may have emptied the file.
  repeats: "after-reboot",
  isNeeded: ({ task }) => Boolean(task.dispatchPayload?.file),
  run({ job, task, taskPlaces }) {
    if (job.payload === null) return ok({});
    return resultOf(writePayload(taskPlaces.local, task.dispatchPayload?.file ?? "", job.payload));
  },
};

/** Converts a result to a `HookResult`. I/O failures count as recoverable, because a disk problem may be temporary. */
function resultOf(done: Result<void>): HookResult {
  if (done.ok) return ok({});
  return { ok: false, failure: { message: done.failure.message, recoverable: done.failure.code === "io" } };
}
