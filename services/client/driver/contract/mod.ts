/** The interface of task drivers. A driver starts tasks in a certain way, for example as plain processes. */
export type {
  Driver,
  DriverCapabilities,
  DriverFingerprint,
  ExecRequest,
  ExecSession,
  ExitTime,
  NetworkOwner,
  RunWatcher,
  StartResult,
  TaskAddress,
  TaskUsage,
} from "./driver.ts";
export type { KillRule, KillRuleOf } from "./kill-rule.ts";
export {
  isolatedDirectories,
  type LaunchRequest,
  type LogTarget,
  type TaskDevice,
  type TaskMount,
  type TaskPort,
} from "./launch.ts";
export {
  type DriverContext,
  type DriverPlugin,
  driverPlugin,
  healthy,
  readTaskConfig,
  startFailed,
  undetected,
} from "./plugin.ts";
export {
  type NodePort,
  portsOverlap,
  type ProtectedPort,
  refuseProtectedPorts,
  unmappableText,
} from "./protected-ports.ts";
