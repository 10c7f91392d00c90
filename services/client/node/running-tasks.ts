import type { Logger } from "#core/base";
import type { Allocations } from "./allocations.ts";

/** The maximum number of running tasks that the log message names. */
const NAMED_MAX = 5;

/** Tells the operator which tasks keep running after the agent has stopped. */
export function logRunning(allocations: Allocations, logger: Logger, stopCommand = "drover agent stop-tasks"): void {
  const names = [...allocations.all].flatMap((runner) =>
    runner.liveTasks().map(({ task }) => `${runner.allocation.name}/${task}`),
  );
  if (names.length === 0) return;
  const some = names.slice(0, NAMED_MAX).join(", ") + (names.length > NAMED_MAX ? ", …" : "");
  const what = names.length === 1 ? "1 task keeps" : `${names.length} tasks keep`;
  const next = "the next agent will take them over, unless the servers mark this node as down first";
  logger.log("info", `${what} running: ${some}; ${next}. To end all of them: ${stopCommand}`);
}
