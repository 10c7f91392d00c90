/**
 * The supervisor is a separate process on each node (main.ts) that holds the pipes of its tasks. This module also
 * contains the agent's connection to it. Tasks continue to run if the agent or the supervisor dies; see docs/client.md.
 * The watchdog is a second process (watchdog-main.ts), which enforces `stop_on_client_after` if the agent cannot.
 */
export { bundlePlaces, CONTAINER_INIT } from "./container.ts";
export { type RunListener, SupervisorLink } from "./link.ts";
export { findTool, isPrivate, supervisorPlaces } from "./places.ts";
export type { OutputRules, RunExit, RunRequest, RunStatus } from "./protocol.ts";
export { processesOfRun } from "./run.ts";
export { WatchdogLink } from "./watchdog-link.ts";
export type { GuardedRun } from "./watchdog.ts";
