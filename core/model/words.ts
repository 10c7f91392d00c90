/**
 * These lists hold the words that statuses, triggers and desired states may take. Columns and log entries store the
 * position of a word in its list, so add new words only at the end.
 */
export const clientStatuses = ["pending", "running", "complete", "failed", "lost", "unknown"] as const;
export type ClientStatus = (typeof clientStatuses)[number];

export const desiredStatuses = ["run", "stop", "evict"] as const;
export type DesiredStatus = (typeof desiredStatuses)[number];

export const nodeStatuses = ["initializing", "ready", "down", "disconnected"] as const;
export type NodeStatus = (typeof nodeStatuses)[number];

export const nodeEligibilities = ["eligible", "ineligible"] as const;
export type NodeEligibility = (typeof nodeEligibilities)[number];

export const jobStatuses = ["pending", "running", "dead"] as const;
export type JobStatus = (typeof jobStatuses)[number];

export const evaluationStatuses = ["pending", "blocked", "complete", "failed", "canceled"] as const;
export type EvaluationStatus = (typeof evaluationStatuses)[number];

export const evaluationTriggers = [
  "job-register",
  "job-deregister",
  "periodic-job",
  "node-drain",
  "node-update",
  "alloc-stop",
  "scheduled",
  "rolling-update",
  "deployment-watcher",
  "failed-follow-up",
  "max-plan-attempts",
  "alloc-failure",
  "queued-allocs",
  "preemption",
  "job-scaling",
  "max-disconnect-timeout",
  "reconnect",
  "alloc-reschedule",
] as const;
export type EvaluationTrigger = (typeof evaluationTriggers)[number];

export const deploymentStatuses = [
  "running",
  "paused",
  "failed",
  "successful",
  "cancelled",
  "initializing",
  "pending",
  "blocked",
  "unblocking",
] as const;
export type DeploymentStatus = (typeof deploymentStatuses)[number];

export type TaskStateName = "pending" | "running" | "dead";

export type TaskEventType =
  | "Received"
  | "Task Setup"
  | "Setup Failure"
  | "Failed Validation"
  | "Driver Failure"
  | "Driver"
  | "Started"
  | "Downloading Artifacts"
  | "Failed Artifact Download"
  | "Template"
  | "Signaling"
  | "Task hook failed"
  | "Task hook message"
  | "Terminated"
  | "Restarting"
  | "Not Restarting"
  | "Restart Signaled"
  | "Killing"
  | "Killed"
  | "Sibling Task Failed"
  | "Leader Task Dead"
  | "Main Tasks Dead"
  | "Waiting for shutdown delay"
  | "Pausing"
  | "Resuming"
  | "Alloc Unhealthy"
  | "Failed Restoring Task";

/** Returns the position of a word in its list. */
export function codeOf<W extends string>(words: readonly W[], word: W): number {
  return words.indexOf(word);
}

const ENDED: ReadonlySet<ClientStatus> = new Set<ClientStatus>(["complete", "failed", "lost"]);

/** Says whether an allocation with this status will never run again. */
export function hasEnded(clientStatus: ClientStatus): boolean {
  return ENDED.has(clientStatus);
}

/** Says whether a node with this status has missed its heartbeats. */
export function isSilent(status: NodeStatus): status is "down" | "disconnected" {
  return status === "down" || status === "disconnected";
}

/** Says whether an evaluation is finished. */
export function isEvaluationOver({ status }: { readonly status: EvaluationStatus }): boolean {
  return status !== "pending" && status !== "blocked";
}

const ENDED_DEPLOYMENTS: ReadonlySet<DeploymentStatus> = new Set<DeploymentStatus>([
  "failed",
  "successful",
  "cancelled",
]);

/** Says whether a deployment is still going on. This includes a paused one. */
export function isDeploymentActive({ status }: { readonly status: DeploymentStatus }): boolean {
  return !ENDED_DEPLOYMENTS.has(status);
}

/** Says whether a node has missed heartbeats and has not reported its allocations since. */
export function mustReport(node: {
  readonly lastMissedHeartbeatIndex: number;
  readonly lastAllocUpdateIndex: number;
}): boolean {
  return node.lastMissedHeartbeatIndex > node.lastAllocUpdateIndex;
}

/** Whether a failed deployment has rolled its job back, by registering the stable version again as a new version. */
export function hasReverted({ statusDescription }: { readonly statusDescription: string }): boolean {
  return statusDescription.includes(" - rolling back to job version ");
}
