import type { NamespaceCapability, Permissions } from "#core/acl";
import { err, nearest, ok, type Result } from "#core/base";
import { type RegionEvent, type TopicName, TOPICS } from "./event.ts";

const ANY = "*";
const TOPICS_MAX = 64;

/** The events that a subscriber asks for. */
export interface Interest {
  readonly topics: readonly { readonly topic: string; readonly key: string }[];
  readonly namespace: string;
  readonly permissions: Permissions;
  /**
   * Subscribers with the same owner share a limit on their streams. Without an owner, only the overall limit applies.
   */
  readonly owner?: string | undefined;
}

const capabilityOfTopic: ReadonlyMap<string, NamespaceCapability> = new Map<TopicName, NamespaceCapability>([
  ["Job", "read-job"],
  ["Evaluation", "read-job"],
  ["Allocation", "read-job"],
  ["Deployment", "read-job"],
  ["Service", "read-job"],
  ["HostVolume", "host-volume-read"],
  ["CSIVolume", "csi-read-volume"],
]);

/** Reads the values of the parameter `topic`, which have the form `Topic` or `Topic:key`. */
export function parseTopics(values: readonly string[]): Result<Interest["topics"]> {
  if (values.length > TOPICS_MAX) return err("bad_request", `a stream may have at most ${TOPICS_MAX} topics`);
  const parts = (values.length === 0 ? [ANY] : values).map((value) => value.split(":"));
  const wrong = parts.find(({ length }) => length > 2)?.join(":");
  if (wrong !== undefined)
    return err(
      "bad_request",
      `Invalid topic query: error parsing topics: Invalid key value pair for topic, topic: ${wrong}`,
    );
  const topics = parts.map(([topic = ANY, key = ANY]) => ({ topic, key }));
  return refuseMisspelled(topics) ?? ok(topics);
}

/**
 * Refuses a topic such as `Jobs`, whose stream would stay silent forever. Other unknown topics pass, because a client
 * may ask for one that only Nomad or a later version has.
 */
function refuseMisspelled(topics: Interest["topics"]): Result<never> | undefined {
  for (const { topic } of topics) {
    const meant = nearest(topic, TOPICS) ?? topic;
    if (meant !== topic)
      return err("bad_request", `unknown topic ${JSON.stringify(topic)}; did you mean "${meant}"?`, { field: "topic" });
  }
  return undefined;
}

/** Returns the first requested topic whose events the subscriber may never read, if any. */
export function forbiddenTopic({ topics, namespace, permissions }: Interest): string | undefined {
  const isOpen = (topic: string): boolean => {
    if (topic === ANY) return ["Node", "CSIPlugin", ...capabilityOfTopic.keys()].some(isOpen);
    if (topic === "Variable") return permissions.listsVariablesIn(namespace);
    const capability = capabilityOfTopic.get(topic);
    if (capability && namespace === ANY) return permissions.inAnyNamespace(capability);
    return mayRead(permissions, { topic, namespace, key: "" });
  };
  return topics.find(({ topic }) => !isOpen(topic))?.topic;
}

/**
 * Returns a predicate for whether a subscriber wants an event and may read it. Permissions are checked for each event,
 * so a wildcard cannot expose events that the token may not read (CVE-2025-0937).
 */
export function eventFilter({ topics, namespace, permissions }: Interest): (event: RegionEvent) => boolean {
  const keysOfTopic = new Map<string, Set<string>>();
  for (const { topic, key } of topics) keysOfTopic.set(topic, (keysOfTopic.get(topic) ?? new Set<string>()).add(key));
  const keysOfAnyTopic = keysOfTopic.get(ANY);
  return (event) => {
    if (namespace !== ANY && event.namespace !== "" && event.namespace !== namespace) return false;
    const isWanted = hasKey(event, keysOfTopic.get(event.topic)) || hasKey(event, keysOfAnyTopic);
    return isWanted && mayRead(permissions, event);
  };
}

function hasKey({ key, filterKeys }: RegionEvent, wanted: ReadonlySet<string> | undefined): boolean {
  if (wanted === undefined) return false;
  return wanted.has(ANY) || wanted.has(key) || filterKeys?.some((each) => wanted.has(each)) === true;
}

export function wantsAllocations({ topics }: Interest): boolean {
  return topics.some(({ topic }) => topic === ANY || topic === "Allocation" || topic === "Service");
}

function mayRead(
  permissions: Permissions,
  { topic, namespace, key }: Readonly<Record<"topic" | "namespace" | "key", string>>,
): boolean {
  const capability = capabilityOfTopic.get(topic);
  if (capability) return permissions.inNamespace(namespace, capability);
  if (topic === "Variable") return permissions.onVariable(namespace, key, "list");
  if (topic === "CSIPlugin") return permissions.inRegion("plugin:read");
  return topic === "Node" ? permissions.inRegion("node:read") : permissions.isManagement;
}
