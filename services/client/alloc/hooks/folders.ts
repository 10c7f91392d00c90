import { ok, type Result } from "#core/base";
import {
  admitData,
  makeAllocDirectory,
  makeContainerAllocDirectory,
  makeContainerDirectory,
  makeTaskDirectory,
  writePayload,
} from "#client/task";
import { ownerOf, ownersOf, runsImage } from "../launch.ts";
import type { AllocHook, HookResult, TaskHook } from "./contract.ts";

export const stickyData: AllocHook = {
  name: "sticky-data",
  repeats: "never",
  isNeeded: ({ allocation, group: { ephemeralDisk } }) =>
    allocation.previousAllocation !== "" && (ephemeralDisk?.sticky === true || ephemeralDisk?.migrate === true),
  run: async ({ places }) => resultOf(await admitData(places)),
};

/** Creates the allocation's folders. It runs before every start, because the last run may have damaged them. */
export const allocFolders: AllocHook = {
  name: "alloc-folders",
  repeats: "every-start",
  isNeeded: () => true,
  run(context) {
    const { environment, places } = context;
    const tasks = context.group.tasks ?? [];
    if (!tasks.some((task) => runsImage(task, environment)))
      return resultOf(makeAllocDirectory(places, ownersOf(context, environment)));
    const plain = tasks.filter(({ driver }) => environment.drivers.get(driver)?.capabilities.filesystem === "none");
    return resultOf(
      makeContainerAllocDirectory(
        places,
        plain.some((task) => ownerOf({ ...context, task }, environment) !== undefined),
      ),
    );
  },
};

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
