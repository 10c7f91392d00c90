/**
 * The supervisor is a separate process on each node (main.ts) that holds the pipes of its tasks. This module also
 * contains the agent's connection to it. Tasks continue to run if the agent or the supervisor dies; see docs/client.md.
 */
export { bundlePlaces, CONTAINER_INIT } from "./container.ts";
export { type RunListener, SupervisorLink } from "./link.ts";
export { findTool, isPrivate, supervisorPlaces } from "./places.ts";
export type { OutputRules, RunExit, RunRequest, RunStatus } from "./protocol.ts";
