/**
 * The clock, timers and random numbers of this machine, and the log of a process. `cli/agent` and `cli/mesh` hand them to
 * the modules that need them. This module imports little, so that small commands start fast.
 */
export {
  createLogger,
  descriptorWriter,
  lineWriter,
  type LogEntry,
  loggerOf,
  type LoggerOptions,
  type LogWriter,
  parseLevel,
  reachesLevel,
} from "./logger.ts";
export { systemClock, systemRandom, systemTimers } from "./platform.ts";
export { revision } from "./revision.ts";
