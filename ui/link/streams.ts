import { readParts } from "./channel.ts";
import type { Question } from "./messages.ts";
import { CROWDED_PAUSE_MS, currentView, pause, type Source, type SourcePorts } from "./source.ts";

const CHANGES_MAX = 30;
/** Changes are collected for this long before the tabs hear of them. */
const CHANGES_PAUSE_MS = 250;

/** The fields of an event that a `Change` is made from. Times are in nanoseconds, except for that of a node's event. */
interface StreamEvent {
  readonly Type: string;
  readonly Payload: {
    readonly Job?: { ID: string; Namespace: string; Version: number; Stop: boolean; SubmitTime: number };
    readonly Deployment?: { JobID: string; Namespace: string; JobVersion: number; Status: string; ModifyTime: number };
    readonly Node?: { ID: string; Name: string; Events: { Message: string; Timestamp: string }[] | null };
  };
}

/** One line of the list of recent changes. The namespace is empty for a node. */
export interface Change {
  readonly id: string;
  readonly namespace: string;
  readonly name: string;
  readonly status: string;
  readonly message: string;
  readonly occurredMs: number;
}

/** Keeps a stream open, and calls `interrupted` before each pause in which it is not. */
async function follow(
  { path, token }: Question,
  { channel, waiting, signal }: SourcePorts,
  take: (part: string) => void,
  interrupted: () => void,
): Promise<void> {
  while (!signal.aborted) {
    if (waiting.take("")) {
      const opened = await channel.open({ method: "GET", path, token }, signal);
      if (opened.ok) await readParts(opened.value.body, opened.value.status === 200 ? take : () => undefined);
      waiting.release("");
    }
    interrupted();
    await pause(CROWDED_PAUSE_MS);
  }
}

/** Also answers when the stream begins, because lines may have been written just before that. */
export const followGrowth: Source = (question, ports) => {
  let hasBegun = false;
  const announce = (): void => ports.publish({ views: [] });
  const take = (part: string): void => {
    if (!hasBegun || /[^{}\s]/.test(part)) announce();
    hasBegun = true;
  };
  return follow(question, ports, take, () => {
    hasBegun = false;
    announce();
  });
};

export const followEvents: Source = (question, ports) => {
  const changes = new Map<string, Change>();
  let [rest, isDue] = ["", false];
  const announce = (): void => {
    isDue = false;
    ports.publish({ views: [currentView([JSON.stringify([...changes.values()])])] });
  };
  const take = (part: string): void => {
    const lines = (rest + part).split("\n");
    rest = lines.pop() ?? "";
    const events = lines.flatMap((line) => (JSON.parse(line) as { Events?: StreamEvent[] }).Events ?? []);
    for (const change of events.flatMap((event) => changeOf(event) ?? [])) {
      // A rollout has an event for each allocation, so only the first one with each message is kept.
      const key = JSON.stringify({ ...change, occurredMs: change.namespace === "" ? change.occurredMs : 0 });
      if (changes.has(key)) continue;
      changes.set(key, change);
      if (changes.size > CHANGES_MAX) changes.delete(changes.keys().next().value ?? "");
      if (!isDue) setTimeout(announce, CHANGES_PAUSE_MS);
      isDue = true;
    }
  };
  announce();
  return follow(question, ports, take, () => (rest = ""));
};

function changeOf({ Type, Payload: { Job, Deployment, Node } }: StreamEvent): Change | undefined {
  if (Job && (Type === "JobRegistered" || Type === "JobDeregistered")) {
    const [status, message] = Job.Stop
      ? ["stopped", "The job was stopped"]
      : ["submitted", `Version ${Job.Version} was submitted`];
    return {
      id: Job.ID,
      namespace: Job.Namespace,
      name: Job.ID,
      status,
      message,
      occurredMs: Math.round(Job.SubmitTime / 1e6),
    };
  }
  if (Deployment && Deployment.Status !== "running") {
    const { JobID: id, Namespace: namespace, JobVersion, Status: status, ModifyTime } = Deployment;
    const message = `The rollout of version ${JobVersion} ${status === "failed" ? "has failed" : status === "successful" ? "has succeeded" : `is ${status}`}`;
    return { id, namespace, name: id, status, message, occurredMs: Math.round(ModifyTime / 1e6) };
  }
  const latest = Node?.Events?.at(-1);
  if (!Node || !latest) return undefined;
  return {
    id: Node.ID,
    namespace: "",
    name: Node.Name,
    status: "",
    message: latest.Message,
    occurredMs: Date.parse(latest.Timestamp),
  };
}
