/** Other commands use these functions to find and show allocations. */
export { allocationOfJob, existingTask, findAllocation } from "./find.ts";
export { runAllocStatus } from "./status.ts";
