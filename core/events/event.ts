export const TOPICS = [
  "Job",
  "Allocation",
  "Evaluation",
  "Deployment",
  "Service",
  "HostVolume",
  "CSIVolume",
  "CSIPlugin",
  "Variable",
  "Node",
  "NodePool",
  "ACLToken",
  "ACLPolicy",
  "ACLRole",
  "ACLAuthMethod",
  "ACLBindingRule",
] as const;

export type TopicName = (typeof TOPICS)[number];

/** A change to one object. */
export interface RegionEvent {
  readonly topic: TopicName;
  readonly type: string;
  readonly key: string;
  readonly namespace: string;
  readonly filterKeys: readonly string[] | null;
  /** Returns the changed object as JSON. It is built on demand, because most events are never read. */
  readonly payload: () => string;
}

/** The events of one log entry. */
export interface EventBatch {
  readonly index: number;
  readonly events: readonly RegionEvent[];
}

/** Yields the JSON line of a batch in parts, because a batch may contain thousands of allocations. */
export function* batchParts({ index, events }: EventBatch): Generator<string> {
  for (const [at, { topic, type, key, namespace, filterKeys, payload }] of events.entries()) {
    const head = JSON.stringify({
      Topic: topic,
      Type: type,
      Key: key,
      Namespace: namespace,
      FilterKeys: filterKeys,
      Index: index,
    });
    const before = at === 0 ? `{"Index":${index},"Events":[` : ",";
    yield `${before}${head.slice(0, -1)},"Payload":${payload()}}${at === events.length - 1 ? "]}\n" : ""}`;
  }
}
