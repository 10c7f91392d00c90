/** Finds the namespace, the pool or the task that a request is about. */
import type { EndpointName, OwnedKind } from "#core/api";
import { ref, struct, text } from "#core/schema";
import { rowKey, type Store } from "#core/store";
import { type ApiRequest, decodeBody, decodeSharedBody } from "../request.ts";

/**
 * The drivers that isolate their tasks. `java` is not among them, because it runs tasks without isolation on some
 * nodes.
 */
const ISOLATING_DRIVERS: ReadonlySet<string> = new Set(["exec", "docker", "podman"]);

const Placed = struct("Job", { namespace: text(1) });
const Names = struct("RequestNames", {
  name: text(1),
  namespace: text(2),
  job: ref(3, () => Placed, { nullable: true }),
  volume: ref(4, () => Placed, { nullable: true }),
});

/**
 * Returns the namespace of the object in the body. An unreadable body falls back to the request's namespace, and the
 * handler reports the error.
 */
export function namespaceInBody(kind: "job" | "volume" | "variable", request: ApiRequest): string {
  if (kind !== "volume" && request.namedNamespace !== undefined) return request.namedNamespace;
  const body = decodeSharedBody(Names, request);
  if (!body.ok) return request.namespace;
  const { namespace, job, volume } = body.value;
  return (
    { job: namespace || job?.namespace, volume: volume?.namespace, variable: namespace }[kind] || request.namespace
  );
}

export function poolOf({ params, body }: ApiRequest): string | undefined {
  if (params["name"] !== undefined) return params["name"];
  const names = decodeBody(Names, body);
  return names.ok ? names.value.name : undefined;
}

function idOf({ endpoint, params, query }: ApiRequest): string {
  return ((endpoint === "job.action" ? query("allocID") : params["id"]) ?? "").toLowerCase();
}

/** Returns the namespace of the object whose id the request contains, or undefined if there is no such object. */
export function ownerOf(kind: OwnedKind, request: ApiRequest, store: Store): string | undefined {
  const id = idOf(request);
  if (kind === "evaluation") return store.evaluations.get(id)?.namespace;
  if (kind === "deployment") return store.deployments.get(id)?.namespace;
  if (kind === "timeline") return store.timelines.rows.get(id)?.namespace;
  if (kind === "scaling-policy")
    return [...store.scalingPolicies.values(rowKey(request.params["id"] ?? "", ""))][0]?.namespace;
  const slot = store.allocations.slotOf(id);
  return slot === undefined ? undefined : store.allocations.jobAt(slot).namespace;
}

/** Says whether a command would run directly on the node. If the task does not exist, the node refuses the command. */
export function runsOnHost(request: ApiRequest, { allocations }: Store): boolean {
  const slot = allocations.slotOf(idOf(request));
  const tasks = slot === undefined ? [] : (allocations.versionAt(slot).group.tasks ?? []);
  return tasks.some(({ name, driver }) => name === request.query("task") && !ISOLATING_DRIVERS.has(driver));
}

const allocationTexts: ReadonlyMap<EndpointName, string> = new Map([
  ["allocation.read", "alloc not found"],
  ["allocation.stop", "allocation not found"],
  ["allocation.services", "allocation not found"],
]);

/** Returns the message of Nomad's API for an object that does not exist. */
export function missingText(kind: OwnedKind, request: ApiRequest): string {
  if (kind === "allocation")
    return allocationTexts.get(request.endpoint) ?? `Unknown allocation ${JSON.stringify(idOf(request))}`;
  return `${{ evaluation: "eval", deployment: "deployment", "scaling-policy": "policy", timeline: "timeline" }[kind]} not found`;
}
