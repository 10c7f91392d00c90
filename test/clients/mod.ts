/** Helpers for tests of the client: the real clock and timers, simulated servers and nodes, and small jobs. */
export { MemoryLogger, realClock, realRandom, realTimers } from "./machine.ts";
export { ManualTime } from "./manual-time.ts";
export { eventually } from "./eventually.ts";
export {
  allocationOf,
  clientConfig,
  jobOf,
  noRestarts,
  openClient,
  RememberingServers,
  shellTask,
  startClient,
} from "./client.ts";
export { Crowd } from "./crowd.ts";
export { startedTaskDetails } from "./crowd-node.ts";
export { allocEnvironment } from "./alloc-environment.ts";
export { canRefuseDescriptors, startDescriptorSender } from "./descriptor-sender.ts";
