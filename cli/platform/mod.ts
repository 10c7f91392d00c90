/**
 * The clock, timers and random numbers of this machine, and the log of a process. `cli/agent` and `cli/mesh` hand them to
 * the modules that need them. This module imports little, so that small commands start fast.
 */
export { LogQueue, printerAfterLogs } from "./log-queue.ts";
export { descriptorTarget, type LogSpace, type LogTarget } from "./log-target.ts";
export {
  createLogger,
  lineWriter,
  type LogEntry,
  loggerOf,
  type LoggerOptions,
  type LogWriter,
  parseLevel,
  reachesLevel,
  targetWriter,
} from "./logger.ts";
export { systemClock, systemRandom, systemTimers } from "./platform.ts";
export { revision } from "./revision.ts";
