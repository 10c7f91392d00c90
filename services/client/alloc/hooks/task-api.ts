import { existsSync } from "node:fs";
import { ok } from "#core/base";
import { openApiSocket } from "#client/task";
import type { TaskHook } from "./contract.ts";

const MOVED_HINT =
  "if alloc_dir was changed while the task ran, change it back, or replace the allocation with `drover alloc stop`";

/** Opens the Task API socket. Most tasks never use it, so a task also starts if the socket cannot be created. */
export const taskApi: TaskHook = {
  name: "task-api",
  repeats: "every-start",
  runsAtTakeover: true,
  isNeeded: () => true,
  run({ environment, allocation, job, task, taskPlaces, sockets, control }) {
    const owner = { namespace: job.namespace, jobId: job.parentId || job.id };
    const opened = openApiSocket({ taskPlaces, sockets }, (socket) => environment.serveTask(socket, owner));
    if (opened.ok) control.keepOpen(opened.value);
    else if (!existsSync(taskPlaces.root)) {
      const message = `task ${task.name} has no folder at ${taskPlaces.root}, so its logs, files and API socket cannot be reached`;
      environment.logger.log("warn", message, { alloc: allocation.id, hint: MOVED_HINT });
    } else {
      // Outside Linux, a long data directory makes every socket path too long. That failure is logged only at debug
      // level, because warnings would fill the log.
      const level = opened.failure.code === "too_large" ? "debug" : "warn";
      environment.logger.log(level, `task ${task.name} has no API socket: ${opened.failure.message}`, {
        alloc: allocation.id,
      });
    }
    return ok({});
  },
};
