import { shortId, withEllipsis } from "#core/base";
import {
  type Allocation,
  type Deployment,
  type DeploymentState,
  failureText,
  lastTrouble,
  Timeline,
  type TimelineEvent,
} from "#core/model";
import { empty } from "#core/schema";
import { readAllocation, type Store } from "#core/store";

/** The maximum number of characters in a message. */
const MESSAGE_LENGTH_MAX = 500;
/** The maximum number of tasks whose logs a timeline contains. */
const LOGGED_TASKS_MAX = 2;

export function timelineEvent(timeMs: number, type: string, subject: string, message: string): TimelineEvent {
  return { timeMs, type, subject, message: shortened(message) };
}

function shortened(text: string): string {
  return withEllipsis(text, MESSAGE_LENGTH_MAX);
}

/** Returns the timeline of a deployment. It contains only the events that are new compared with `earlier`. */
export function describeDeployment(deployment: Deployment, earlier: readonly TimelineEvent[]): Timeline {
  const { id, namespace, jobId, jobVersion, status, statusDescription, createTimeMs, modifyTimeMs } = deployment;
  const facts = [
    timelineEvent(createTimeMs, "Created", "", `Began to roll out version ${jobVersion}`),
    ...Object.entries(deployment.taskGroups ?? {}).flatMap(([group, state]) => [
      timelineEvent(modifyTimeMs, "Progress", group, progressOf(state)),
      ...trafficEvents(modifyTimeMs, group, state),
      ...(state.promoted ? [timelineEvent(modifyTimeMs, "Promoted", group, "The canaries were promoted")] : []),
    ]),
    timelineEvent(modifyTimeMs, "Status", "", `${status}: ${statusDescription}`),
  ];
  const latest = new Map(earlier.map(({ type, subject, message }) => [`${type} ${subject}`, message]));
  const events = facts.filter(({ type, subject, message }) => latest.get(`${type} ${subject}`) !== message);
  const names = { id, namespace, jobId, jobVersion, name: jobId, deploymentId: id };
  return empty(Timeline, { ...names, kind: "deployment", status, verdict: shortened(statusDescription), events });
}

function trafficEvents(timeMs: number, group: string, { progressive }: DeploymentState): TimelineEvent[] {
  if (!progressive) return [];
  const { service, steps, canaryPercent, phase, failure } = progressive;
  const decided = (steps ?? []).filter(({ verdict }) => verdict !== "" && verdict !== "inconclusive");
  const share = `The new version gets ${canaryPercent} % of the traffic of ${service}`;
  const remark = failure === "" ? (phase === "waiting" ? " and waits for approval" : "") : `. ${failure}`;
  return [
    ...decided.map(({ percent, verdict, reason }) =>
      timelineEvent(timeMs, "Step", `${group} ${percent} %`, `${verdict}: ${reason}`),
    ),
    timelineEvent(timeMs, "Traffic", group, share + remark),
  ];
}

function progressOf(state: DeploymentState): string {
  const { desiredTotal, desiredCanaries, placedAllocs, healthyAllocs, unhealthyAllocs } = state;
  const wanted =
    desiredCanaries > 0 ? `${desiredTotal} wanted (${desiredCanaries} as canaries)` : `${desiredTotal} wanted`;
  return `${wanted}, ${placedAllocs} placed, ${healthyAllocs} healthy, ${unhealthyAllocs} unhealthy`;
}

/** Returns the kind of failure of an allocation, or undefined if it has not failed. */
export function failedStatusAt({ allocations }: Store, slot: number): "failed" | "lost" | "unhealthy" | undefined {
  const status = allocations.clientAt(slot);
  if (status === "failed" || status === "lost") return status;
  return allocations.healthAt(slot) === "unhealthy" ? "unhealthy" : undefined;
}

/** The timeline of a failed allocation, and the names of the tasks whose logs may explain the failure. */
export interface FailedAllocation {
  readonly timeline: Timeline;
  readonly loggedTasks: readonly string[];
}

export function describeAllocation(store: Store, slot: number, status: string): FailedAllocation {
  const { alloc, jobVersion } = readAllocation(store, slot);
  const { id, namespace, jobId, name, nodeId, deploymentId, taskStates } = alloc;
  const verdict = shortened(verdictOf(alloc, status));
  const states = Object.entries(taskStates ?? {});
  const ofTasks = states.flatMap(([task, { events }]) =>
    (events ?? []).map((event) => timelineEvent(event.timeMs, event.type, task, event.displayMessage)),
  );
  const replacing = alloc.previousAllocation && ` in place of ${shortId(alloc.previousAllocation)}`;
  const events = [
    timelineEvent(alloc.createTimeMs, "Placed", "", `Placed on node ${alloc.nodeName || nodeId}${replacing}`),
    ...ofTasks.toSorted((left, right) => left.timeMs - right.timeMs),
    timelineEvent(alloc.modifyTimeMs, "Status", "", `${status}: ${verdict}`),
  ];
  const { parentId } = store.allocations.jobAt(slot);
  const names = { id, namespace, jobId, parentId, jobVersion, name, nodeId, deploymentId };
  const started = states.filter(([, state]) => state.startedAtMs);
  const failedFirst = started.toSorted(([, left], [, right]) => Number(right.failed) - Number(left.failed));
  return {
    timeline: empty(Timeline, { ...names, kind: "allocation", status, verdict, events }),
    loggedTasks: failedFirst.slice(0, LOGGED_TASKS_MAX).map(([task]) => task),
  };
}

function verdictOf({ taskStates, clientDescription, desiredDescription }: Allocation, status: string): string {
  if (status === "lost") return desiredDescription || "Its node could not be reached";
  const trouble = lastTrouble(taskStates);
  if (trouble) return failureText(trouble);
  return status === "unhealthy" ? "It was marked as unhealthy" : clientDescription || "Its node gave no reason";
}
