import { ok, type Result } from "#core/base";
import { makeAllocDirectory, makeTaskDirectory, writePayload } from "#client/task";
import { ownersOf } from "../launch.ts";
import type { AllocHook, HookResult, TaskHook } from "./contract.ts";

/** The folders are checked before every start, because the last run may have damaged them. */
export const allocFolders: AllocHook = {
  name: "alloc-folders",
  repeats: "every-start",
  isNeeded: () => true,
  run: (context) => resultOf(makeAllocDirectory(context.places, ownersOf(context, context.environment))),
};

export const taskFolders: TaskHook = {
  name: "task-folders",
  repeats: "every-start",
  isNeeded: () => true,
  run: (context) => resultOf(makeTaskDirectory(context.taskPlaces, context.owner())),
};

export const dispatchPayload: TaskHook = {
  name: "dispatch-payload",
  repeats: "never",
  isNeeded: ({ task }) => Boolean(task.dispatchPayload?.file),
  run({ job, task, taskPlaces }) {
    if (job.payload === null) return ok({});
    return resultOf(writePayload(taskPlaces.local, task.dispatchPayload?.file ?? "", job.payload));
  },
};

/** A problem with the disk may pass, so the restart policy may try again. */
function resultOf(done: Result<void>): HookResult {
  if (done.ok) return ok({});
  return { ok: false, failure: { message: done.failure.message, recoverable: done.failure.code === "io" } };
}
