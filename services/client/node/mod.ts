/** The client of an agent. It makes this machine a node, and runs the allocations that the servers place on it. */
export { ClientNode, type LeaveOptions } from "./client-node.ts";
export { type ClientConfig, defaultGarbage } from "./config.ts";
export { reapLeftovers, stopTasks } from "./leftovers.ts";
export { answeringFor, answerRequest } from "./requests.ts";
export { Presence } from "./presence.ts";
export { StatusReporter } from "./reporter.ts";
export { HostSampler } from "./host-stats.ts";
export { UsageSampler } from "./usage.ts";
