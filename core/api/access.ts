import type { NamespaceCapability, PoolCapability, RegionCapability, VariableCapability } from "#core/acl";
import type { QueryText } from "./query.ts";

/** The objects whose ids are unique in the region, so that a request for one need not name its namespace. */
export type OwnedKind = "allocation" | "evaluation" | "deployment" | "scaling-policy" | "timeline";

/**
 * Says which namespace a request is about:
 * - `query`: the one in the query.
 * - `list`: the one in the query, or `*`. Rows of namespaces in which the caller lacks the capability are left out.
 * - `rows`: like `list`, but a caller without the capability gets an empty list instead of a refusal.
 * - `job` and `volume`: the one into which the object in the body would be written.
 * - an `OwnedKind`: the namespace of the object whose id the request contains.
 */
export type NamespaceSource = "query" | "list" | "rows" | "job" | "volume" | OwnedKind;

/** One capability, or several that are needed together. */
type Alternative = NamespaceCapability | readonly NamespaceCapability[];

export interface NamespaceAccess {
  readonly scope: "namespace";
  readonly source: NamespaceSource;
  readonly anyOf: readonly Alternative[];
}

/** The permission that a caller needs. services/server/http/access checks it before a handler runs. */
export type Access =
  /** The token is ignored, so that somebody whose token has expired can still sign in. */
  | { readonly scope: "none" }
  /** The token must be valid if there is one. The handler shows only what belongs to the caller. */
  | { readonly scope: "caller" }
  | { readonly scope: "management" }
  /** The caller needs any capability in the namespace that the path names. */
  | { readonly scope: "named-namespace" }
  /** While the setting `RejectJobRegistration` is on, only management tokens may use the endpoint. */
  | { readonly scope: "registration" }
  /** The caller needs `alloc-node-exec` if the task that the query names is not isolated from its node. */
  | { readonly scope: "task-isolation" }
  /** The caller must be allowed to read each topic of the event stream that the query names. */
  | { readonly scope: "topics" }
  | NamespaceAccess
  | { readonly scope: "region"; readonly capability: RegionCapability }
  | { readonly scope: "node_pool"; readonly capability: PoolCapability }
  | { readonly scope: "variable"; readonly capability: VariableCapability }
  | { readonly scope: "all"; readonly of: readonly Access[] }
  | {
      readonly scope: "by-query";
      readonly choose: (query: QueryText) => Access;
      /** The results that `choose` can have: the usual one, and the one for a special query. */
      readonly choices: readonly [usual: Access, special: Access];
    };
