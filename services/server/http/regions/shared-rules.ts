/** Handles the requests that depend on the authoritative region. */
import { permissionDenied } from "#core/acl";
import { type EndpointName, endpoints } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { bool, list, ref, struct, text } from "#core/schema";
import type { Store } from "#core/store";
import { hashSecret } from "#server/tokens";
import { auditDenial } from "../access/audited.ts";
import { isUnknownSecret } from "../access/authenticator.ts";
import { namespaceInBody } from "../access/targets.ts";
import type { Exchange } from "../forward.ts";
import type { HttpPorts } from "../ports.ts";
import { ALL_NAMESPACES, type ApiRequest, decodeSharedBody } from "../request.ts";
import { bringToRegion } from "./forward.ts";

/** The endpoints that only the authority can answer. For tokens and sign-ins, that depends on the request. */
const sharedWrites: ReadonlySet<EndpointName> = new Set([
  "acl.bootstrap",
  "acl.policy.put",
  "acl.policy.delete",
  "acl.role.create",
  "acl.role.update",
  "acl.role.delete",
  "acl.auth-method.create",
  "acl.auth-method.update",
  "acl.auth-method.delete",
  "acl.binding-rule.create",
  "acl.binding-rule.update",
  "acl.binding-rule.delete",
  "namespace.create",
  "namespace.update",
  "namespace.delete",
  "pools.put",
  "pool.put",
  "pool.delete",
  "quota.create",
  "quota.update",
  "quota.delete",
  "admission.policy.put",
  "admission.policy.delete",
] as const);
const tokenWrites: ReadonlySet<EndpointName> = new Set([
  "acl.token.create",
  "acl.token.update",
  "acl.token.delete",
] as const);
const signIns: ReadonlySet<EndpointName> = new Set(["acl.login", "acl.oidc.begin", "acl.oidc.complete"] as const);
const jobWrites: ReadonlySet<EndpointName> = new Set(["jobs.register", "job.update", "job.plan"] as const);

const RoleLink = struct("RoleLink", { id: text(1), name: text(2) });
const PooledJob = struct("Job", { nodePool: text(1) });
const RuleNames = struct("RuleNames", {
  accessorId: text(1),
  global: bool(2),
  roles: list(
    3,
    ref.of(() => RoleLink),
  ),
  authMethodName: text(4),
  job: ref(5, () => PooledJob, { nullable: true }),
});

/**
 * Prepares a request in a region that is not the authority. It waits for rules that have not arrived yet, and forwards
 * changes of the shared rules. `token` is empty if the request needs none.
 */
export async function consultAuthority(
  request: ApiRequest,
  token: string,
  exchange: Exchange,
  ports: HttpPorts,
): Promise<Result<"here" | "forwarded">> {
  const { sharedRules, state } = ports;
  if (namesUnknownRule(request, token, state.store())) await sharedRules.catchUp();
  const { authoritativeRegion: region } = sharedRules.authority;
  if (region === ports.region || !needsAuthority(request, state.store())) return ok("here");
  if (state.store().tokens.withSecretHash(hashSecret(token))?.global === false) {
    const failure = permissionDenied(
      `the shared rules are changed in region "${region}", where a local token is not valid; use a global token`,
    );
    auditDenial(request, failure, ports);
    return { ok: false, failure };
  }
  // The answer is held back until the change has been replicated here, so that the caller's next request sees it.
  const sent = await bringToRegion(
    region,
    request,
    { ...exchange, beforeSuccess: () => sharedRules.catchUp(true) },
    ports,
  );
  if (sent.ok || sent.failure.code !== "no_path") return sent;
  return err("no_path", `No path to region "${region}", which is the authority for the shared rules`, {
    hint: "nothing was changed; try again later, or see `drover operator replication status`",
  });
}

/** Returns the names of rules in a request body, or undefined if the body is unreadable. The handler reports that. */
function namesIn(request: ApiRequest) {
  const names = decodeSharedBody(RuleNames, request);
  return names.ok ? names.value : undefined;
}

/** Says whether a request changes the shared rules, so that only the authority can answer it. */
function needsAuthority(request: ApiRequest, { tokens, signIn }: Store): boolean {
  const { endpoint, params } = request;
  if (signIns.has(endpoint))
    return signIn.methods.get(namesIn(request)?.authMethodName ?? "")?.tokenLocality === "global";
  if (!tokenWrites.has(endpoint)) return sharedWrites.has(endpoint);
  const accessorId = params["id"] || namesIn(request)?.accessorId;
  const known = accessorId ? tokens.get(accessorId) : undefined;
  if (known) return known.global;
  // A create request may choose its own accessor ID, so its `Global` field decides. In other requests, an unknown
  // accessor may belong to a global token that has not been replicated yet.
  return accessorId && endpoint !== "acl.token.create" ? true : namesIn(request)?.global === true;
}

/** Says whether a request names a shared rule that this region lacks, and that the authority may just have created. */
function namesUnknownRule(request: ApiRequest, token: string, store: Store): boolean {
  const { endpoint } = request;
  if (isUnknownSecret(token, store)) return true;
  if (endpoints[endpoint].kind === "local") return false;
  if (signIns.has(endpoint)) return !store.signIn.methods.get(namesIn(request)?.authMethodName ?? "");
  if (tokenWrites.has(endpoint))
    return namesIn(request)?.roles?.some(({ id, name }) => !(store.roles.get(id) ?? store.roles.named(name))) ?? false;
  const isJob = jobWrites.has(endpoint);
  const pool = isJob && namesIn(request)?.job?.nodePool;
  if (pool && !store.nodePools.get(pool)) return true;
  const namespace = isJob ? namespaceInBody("job", request) : request.namespace;
  return namespace !== "default" && namespace !== ALL_NAMESPACES && !store.namespaces.get(namespace);
}
