/** Waits for a delay or for earlier work. This is not in `core/base`, because that module uses no promises. */
export { Queues } from "./queues.ts";
export { sleep } from "./sleep.ts";
export { timeLimit } from "./time-limit.ts";
export { untilAborted } from "./until-aborted.ts";
