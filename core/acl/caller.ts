import { type Failure, failure } from "#core/base";
import { compileRules, Permissions } from "./permissions.ts";

/** The sender of a request. It contains no secret, so it may be logged. */
export interface Caller {
  /** Every caller is `unchecked` while access control is off. */
  readonly kind: "unchecked" | "anonymous" | "token" | "workload" | "node";
  /** The accessor id of a token, the allocation id of a workload, or the id of a node. */
  readonly accessorId: string;
  readonly name: string;
  readonly roleNames: readonly string[];
  /** The existing policies that apply, including those of the roles. */
  readonly policyNames: readonly string[];
  readonly permissions: Permissions;
}

export const uncheckedCaller: Caller = {
  kind: "unchecked",
  accessorId: "acls-disabled",
  name: "ACLs disabled token",
  roleNames: [],
  policyNames: [],
  permissions: Permissions.management,
};

/** A caller who has proved nothing and may do nothing. */
export const unknownCaller: Caller = {
  kind: "anonymous",
  accessorId: "anonymous",
  name: "Anonymous Token",
  roleNames: [],
  policyNames: [],
  permissions: new Permissions(compileRules([])),
};

/** Names the callers that share a place in queues. It does not name a token, because signing in again yields a new one. */
export function teamOf({ policyNames }: Caller): string {
  return policyNames.toSorted().join();
}

/** Returns a denial. Nomad's clients rely on the exact message, so the reason goes into the hint. */
export function permissionDenied(hint: string): Failure {
  return failure("denied", "Permission denied", { hint });
}

/** Refuses a caller who lacks `need`, which is a phrase such as `the capability "read-job" in namespace "web"`. */
export function lacking({ kind }: Caller, need: string): Failure {
  return permissionDenied(`this request needs ${need}; ${adviceFor(kind)}`);
}

function adviceFor(kind: Caller["kind"]): string {
  if (kind === "anonymous") return "it has no token, so set DROVER_TOKEN (or NOMAD_TOKEN) or use -token";
  if (kind === "workload") return "bind a policy to the job with `drover acl policy apply -namespace NAME -job ID`";
  if (kind === "node") return "a node may read only what its tasks may read";
  return "ask an administrator for it (`drover acl token self` shows your policies)";
}
