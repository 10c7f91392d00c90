import type { RegionCapability } from "#core/acl";
import type { Access, NamespaceAccess, NamespaceSource } from "./access.ts";
import type { QueryText } from "./query.ts";

/** The HTTP methods of the API. PUT and POST mean the same. */
export type Method = "GET" | "PUT" | "POST" | "DELETE";

/**
 * Says how an endpoint is answered:
 * - `read` answers from the state, in most cases with index headers. The caller may wait for a change.
 * - `write` goes through the log and answers with the index of the write.
 * - `local` is answered by this agent alone, without the state of the region.
 * - `stream` sends data until the caller hangs up.
 * - `websocket` exchanges messages in both directions.
 */
export type EndpointKind = "read" | "write" | "local" | "stream" | "websocket";

/** A query parameter that only some endpoints understand. */
export interface QueryParameter {
  readonly type: "text" | "bool" | "int";
  readonly help: string;
}

export const KNOWN_ROWS = {
  known_rows: {
    type: "int",
    help: "the length of the list at `index`; the query then waits until this list itself changes",
  },
} as const;

export interface Endpoint {
  readonly methods: readonly Method[];
  /** `:name` stands for one segment of the path, and `:name+` for one or more. */
  readonly path: string;
  readonly kind: EndpointKind;
  readonly access: Access;
  /** The endpoint exists only while access control is on. */
  readonly needsAcl?: boolean;
  readonly query?: Readonly<Record<string, QueryParameter>>;
  /** Limits the size of the request body. The default is `BODY_BYTES_MAX`. */
  readonly bodyBytesMax?: number;
  /** The handler reads and limits the body itself, after the caller has been checked. */
  readonly streamsBody?: true;
  readonly help: string;
}

const KIB = 1024;
export const BODY_BYTES_MAX = 64 * KIB;
/**
 * The maximum size of a request body with a job. A log entry holds a job of up to 1 MiB. As JSON the job is larger, and
 * the request may contain its source file too.
 */
export const JOB_BYTES_MAX = 8 * KIB * KIB;

export const WRITE: readonly Method[] = ["PUT", "POST"];
export const READ: readonly Method[] = ["GET"];

export function inNamespace(...anyOf: NamespaceAccess["anyOf"]): Access {
  return inNamespaceOf("query", ...anyOf);
}

export function inNamespaceOf(source: NamespaceSource, ...anyOf: NamespaceAccess["anyOf"]): Access {
  return { scope: "namespace", source, anyOf };
}

export function inRegion(capability: RegionCapability): Access {
  return { scope: "region", capability };
}

export function allOf(...of: readonly Access[]): Access {
  return { scope: "all", of };
}

export function byQuery(isMet: (query: QueryText) => boolean, ifMet: Access, otherwise: Access): Access {
  return { scope: "by-query", choose: (query) => (isMet(query) ? ifMet : otherwise), choices: [otherwise, ifMet] };
}
