/** Decides whether the caller of a request has the permission that the endpoint table names. */
import {
  lacking,
  type NamespaceCapability,
  type PoolCapability,
  type RegionCapability,
  type VariableCapability,
} from "#core/acl";
import { type Access, BODY_BYTES_MAX, type NamespaceAccess, type OwnedKind } from "#core/api";
import { type Failure, failure } from "#core/base";
import { forbiddenTopic, parseTopics } from "#core/events";
import type { Store } from "#core/store";
import { ALL_NAMESPACES, type ApiRequest } from "../request.ts";
import { missingText, namespaceInBody, ownerOf, poolOf, runsOnHost } from "./targets.ts";

/**
 * The form of a valid namespace name. Other names are denied, because a policy's glob would also match the name `*`, or
 * a name that contains the store's key separator.
 */
const NAMESPACE_NAME = /^[a-zA-Z0-9-]{1,128}$/;

const REGISTRATION_DISABLED = failure(
  "denied",
  "Job registration, dispatch, and scale are disabled by the scheduler configuration",
  { hint: "use a management token, or `drover operator scheduler set-config -reject-job-registration=false`" },
);

export interface Verdict {
  /** The request for the handler. It names the namespace that was checked, so the handler cannot choose another. */
  readonly request: ApiRequest;
  readonly refusal?: Failure | undefined;
  /** Whether the object really does not exist, so that the refusal is not a denial. */
  readonly isMissing?: boolean;
}

export function authorize(access: Access, request: ApiRequest, store: Store): Verdict {
  const { permissions } = request.caller;
  switch (access.scope) {
    case "none":
    case "caller":
      return { request };
    case "management":
      return verdict(request, permissions.isManagement, () => "a management token");
    case "region":
      return verdict(request, permissions.inRegion(access.capability), () => regionRule(access.capability));
    case "named-namespace":
      return verdict(
        request,
        permissions.seesNamespace(request.params["name"] ?? ""),
        () => "a rule for the namespace",
      );
    case "registration": {
      const isRejected = store.schedulerConfiguration?.rejectJobRegistration === true && !permissions.isManagement;
      return { request, refusal: isRejected ? REGISTRATION_DISABLED : undefined };
    }
    case "task-isolation":
      return runsOnHost(request, store) ? inOneNamespace(["alloc-node-exec"], request) : { request };
    case "topics":
      return onTopics(request);
    case "namespace":
      return inNamespaces(access, request, store);
    case "node_pool":
      return onNodePool(access.capability, request);
    case "variable":
      return onVariables(access.capability, request);
    case "all":
      return access.of.reduce<Verdict>((last, next) => (last.refusal ? last : authorize(next, last.request, store)), {
        request,
      });
    case "by-query":
      return authorize(access.choose(request.query), request, store);
  }
}

function verdict(request: ApiRequest, isAllowed: boolean, need: () => string): Verdict {
  return isAllowed ? { request } : { request, refusal: lacking(request.caller, need()) };
}

function regionRule(capability: RegionCapability): string {
  const [block, word = ""] = capability.split(":");
  return `the rule ${block} { ${word.includes("-") ? `capabilities = ["${word}"]` : `policy = "${word}"`} }`;
}

type Alternatives = NamespaceAccess["anyOf"];

function inNamespaces({ source, anyOf }: NamespaceAccess, request: ApiRequest, store: Store): Verdict {
  if (source === "query") return inOneNamespace(anyOf, request);
  if (source === "list" || source === "rows") {
    const filtered = showing(request, (namespace) => isAllowedIn(namespace, anyOf, request));
    if (source === "rows") return { request: filtered };
    const { namespace } = request;
    const isAllowed =
      namespace === ALL_NAMESPACES ? isAllowedAnywhere(anyOf, request) : isAllowedIn(namespace, anyOf, request);
    return verdict(filtered, isAllowed, () => needIn(anyOf, request));
  }
  if (source !== "job" && source !== "volume") return onOwnedObject(source, anyOf, request, store);
  // The namespace is in the body, which may be large. It is parsed only for callers who have the capability somewhere.
  if (!isAllowedAnywhere(anyOf, request))
    return verdict(request, false, () => `${capabilityText(anyOf)} in the namespace of the ${source}`);
  return inOneNamespace(anyOf, movedTo(namespaceInBody(source, request), request));
}

function inOneNamespace(anyOf: Alternatives, request: ApiRequest): Verdict {
  const { namespace } = request;
  const confined = showing(request, (other) => other === namespace);
  return verdict(confined, isAllowedIn(namespace, anyOf, request), () => needIn(anyOf, request));
}

/**
 * Checks access to an object that is named by its id. An object that the caller may not read gets exactly the same
 * answer as one that does not exist.
 */
function onOwnedObject(kind: OwnedKind, anyOf: Alternatives, request: ApiRequest, store: Store): Verdict {
  const owner = ownerOf(kind, request, store);
  if (owner !== undefined && isAllowedIn(owner, [...anyOf, "read-job"], request))
    return inOneNamespace(anyOf, movedTo(owner, request));
  if (request.caller.permissions.isManagement) return { request };
  const denial = lacking(request.caller, `${capabilityText(anyOf)} in the namespace of the ${kind}`);
  // A caller who has the capability in no namespace is denied. Allocations are the exception and yield "not found",
  // because Nomad's API looks them up before it checks permissions.
  if (kind !== "allocation" && !isAllowedAnywhere(anyOf, request)) return { request, refusal: denial };
  const refusal = failure("not_found", missingText(kind, request), { hint: `if it exists, ${denial.hint}` });
  return { request, refusal, isMissing: owner === undefined };
}

/** Checks the topics of an event stream. Topics that cannot be parsed pass, because the handler reports them. */
function onTopics(request: ApiRequest): Verdict {
  const { queryAll, namespace, caller } = request;
  const topics = parseTopics(queryAll("topic"));
  const forbidden = topics.ok
    ? forbiddenTopic({ topics: topics.value, namespace, permissions: caller.permissions })
    : undefined;
  return verdict(request, forbidden === undefined, () => `the permission to read the topic ${forbidden}`);
}

function onNodePool(capability: PoolCapability, request: ApiRequest): Verdict {
  const { permissions } = request.caller;
  const pool = poolOf(request);
  const isAllowed = pool === undefined ? permissions.isManagement : permissions.onNodePool(pool, capability);
  return verdict(request, isAllowed, () => `the capability "${capability}" on node_pool ${JSON.stringify(pool ?? "")}`);
}

function onVariables(capability: VariableCapability, sent: ApiRequest): Verdict {
  const { permissions } = sent.caller;
  if (capability === "list") return { request: showing(sent, (namespace) => permissions.seesNamespace(namespace)) };
  // The body may name the namespace. A large one is parsed only for callers who may write a variable somewhere.
  const readsBody =
    capability === "write" && (sent.bodyBytes.length <= BODY_BYTES_MAX || permissions.writesAnyVariable());
  const request = readsBody ? movedTo(namespaceInBody("variable", sent), sent) : sent;
  const [{ namespace }, path] = [request, request.params["path"] ?? ""];
  return verdict(
    showing(request, (other) => other === namespace),
    permissions.isManagement || (NAMESPACE_NAME.test(namespace) && permissions.onVariable(namespace, path, capability)),
    () =>
      `the capability "${capability}" on variable ${JSON.stringify(path)} in namespace ${JSON.stringify(namespace)}`,
  );
}

function movedTo(namespace: string, request: ApiRequest): ApiRequest {
  return { ...request, namespace, namedNamespace: namespace };
}

/**
 * Limits a request to the namespaces that `isVisible` accepts. The last result is cached, because neighbouring rows of
 * a list mostly have the same namespace.
 */
function showing(request: ApiRequest, isVisible: (namespace: string) => boolean): ApiRequest {
  if (request.caller.permissions.isManagement) return request;
  let last = { namespace: "", isVisible: false };
  const sees = (namespace: string): boolean => {
    if (namespace !== last.namespace) last = { namespace, isVisible: isVisible(namespace) };
    return last.isVisible;
  };
  return { ...request, sees };
}

function isAllowedIn(namespace: string, anyOf: Alternatives, { caller: { permissions } }: ApiRequest): boolean {
  if (permissions.isManagement) return true;
  return NAMESPACE_NAME.test(namespace) && isMet(anyOf, (capability) => permissions.inNamespace(namespace, capability));
}

function isAllowedAnywhere(anyOf: Alternatives, { caller }: ApiRequest): boolean {
  return isMet(anyOf, (capability) => caller.permissions.inAnyNamespace(capability));
}

function isMet(anyOf: Alternatives, has: (capability: NamespaceCapability) => boolean): boolean {
  return anyOf.some((needed) => (typeof needed === "string" ? has(needed) : needed.every(has)));
}

function needIn(anyOf: Alternatives, request: ApiRequest): string {
  const need = `${capabilityText(anyOf)} in namespace ${JSON.stringify(request.namespace)}`;
  const mayHaveForgotten = request.namespace === "default" && isAllowedAnywhere(anyOf, request);
  return mayHaveForgotten ? `${need} (you have it in another namespace, which -namespace selects)` : need;
}

function capabilityText(anyOf: Alternatives): string {
  return `the capability ${anyOf.map((needed) => `"${[needed].flat().join('" together with "')}"`).join(" or ")}`;
}
