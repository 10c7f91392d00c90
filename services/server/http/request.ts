import type { IncomingHttpHeaders } from "node:http";
import type { Readable } from "node:stream";
import type { Caller } from "#core/acl";
import { err, ok, type Result } from "#core/base";
import { type EndpointName, parseQueryOptions, type PathParams, type QueryOptions, type QueryText } from "#core/api";
import type { Struct } from "#core/schema";
import { decodeJson, hasMoreJsonValues, parseJson } from "#core/wire";
import type { AnswerMemory } from "./answer-memory.ts";
import type { Cancellation } from "./cancellation.ts";

/** A request for a known endpoint. */
export interface ApiRequest {
  readonly endpoint: EndpointName;
  readonly method: string;
  readonly params: PathParams;
  readonly query: QueryText;
  /** The query as it was sent, with its question mark. */
  readonly search: string;
  /** Returns all values of a parameter that may be repeated. */
  readonly queryAll: (name: string) => readonly string[];
  readonly options: QueryOptions;
  /** The namespace in the query, or `default` if there is none. Lists also accept `*` for all namespaces. */
  readonly namespace: string;
  /** The namespace only if the query names one. */
  readonly namedNamespace: string | undefined;
  readonly body: string;
  /** The body as it was received, for endpoints that take any bytes. */
  readonly bodyBytes: Uint8Array;
  /** The unread body, if the endpoint takes it as a stream. */
  readonly upload?: Readable | undefined;
  /** The address that the request comes from. Each region that has forwarded it appends `@` and its name. */
  readonly address: string;
  /** The id that the caller or a forwarding region has given the request, so that it can be found in the logs. */
  readonly requestId?: string | undefined;
  readonly caller: Caller;
  readonly isFromTask?: boolean;
  readonly acceptsGzip?: boolean;
  /** Whether the answer may reveal anything about a namespace. It is absent if nothing has to be hidden. */
  readonly sees?: (namespace: string) => boolean;
  /** The id and the secret of a node that makes the request for its tasks, separated by a colon. */
  readonly nodeCredentials: string | undefined;
  /** The value of the header with secrets for a CSI plugin. */
  readonly csiSecrets?: string | undefined;
  /** The details that the audit log records for this action. A handler may add to them, but never a secret. */
  readonly auditDetails?: Record<string, string>;
  /**
   * The node ID of the agent that first received the request, before any forwarding. It is undefined if that agent runs
   * no client.
   */
  readonly agentNodeId?: string | undefined;
  /** Is cancelled when the caller hangs up or the server stops. */
  readonly cancellation: Cancellation;
  /** The memory that a list or the answer of a node uses. */
  readonly memory: AnswerMemory;
}

export const ALL_NAMESPACES = "*";
export const REQUEST_ID_HEADER = "x-drover-request-id";

/** Returns the request ID from the headers. A malformed ID is ignored, because IDs are written to logs. */
export function requestIdOf(headers: IncomingHttpHeaders): string | undefined {
  const id = headers[REQUEST_ID_HEADER]?.toString();
  return id !== undefined && /^[\w-]{1,64}$/.test(id) ? id : undefined;
}

export function readRequest(parts: Omit<ApiRequest, "options" | "namespace" | "namedNamespace">): Result<ApiRequest> {
  const options = parseQueryOptions(parts.query);
  if (!options.ok && options.failure.field === "index" && parts.endpoint === "events.stream")
    return err(
      "bad_request",
      `Unable to parse index: strconv.Atoi: parsing ${JSON.stringify(parts.query("index"))}: invalid syntax`,
    );
  if (!options.ok) return options;
  const namedNamespace = parts.query("namespace") || undefined;
  return ok(Object.assign(parts, { options: options.value, namespace: namedNamespace ?? "default", namedNamespace }));
}

/**
 * The maximum number of JSON values in a body. It limits the time for parsing, which happens on the main thread. More
 * values would not fit in a log entry anyway: it holds 1 MiB, and each non-empty value takes at least two bytes.
 */
const BODY_VALUES_MAX = 512 * 1024;
/**
 * The maximum number of members in one JSON object. Very wide objects are especially slow, because all code that reads
 * the body iterates over their members again.
 */
const BODY_MEMBERS_MAX = 32 * 1024;

/** The parsed bodies of requests. The key is their bytes, which all copies of a request share. */
const parsedBodies = new WeakMap<Uint8Array, Result<unknown>>();

/** Parses a body. The error texts for a missing or malformed one are those of Nomad. */
function readBody(body: string): Result<unknown> {
  if (body === "") return err("bad_request", "Request body is empty");
  if (body.trim() === "") return err("bad_request", "EOF");
  if (hasMoreJsonValues(body, BODY_VALUES_MAX, BODY_MEMBERS_MAX))
    return err(
      "too_large",
      `the body of this request may have at most ${BODY_VALUES_MAX} values, and ${BODY_MEMBERS_MAX} in one object`,
      { hint: "split it into smaller objects" },
    );
  const parsed = parseJson(body);
  return parsed.ok && parsed.value === null ? err("bad_request", "the body must be a JSON object, not null") : parsed;
}

export function decodeBody<T>(noun: Struct<T>, body: string): Result<T> {
  const parsed = readBody(body);
  return parsed.ok ? decodeJson(noun, parsed.value) : parsed;
}

/**
 * Decodes a body that may be large, and that both the access check and the handler need. It is parsed only once in a
 * turn of the event loop. A request that waits does not keep the result, which can be thirty times as large as the body.
 */
export function decodeSharedBody<T>(noun: Struct<T>, request: Pick<ApiRequest, "body" | "bodyBytes">): Result<T> {
  const parsed = parsedBodies.get(request.bodyBytes) ?? readBody(request.body);
  parsedBodies.set(request.bodyBytes, parsed);
  setImmediate(() => parsedBodies.delete(request.bodyBytes));
  return parsed.ok ? decodeJson(noun, parsed.value) : parsed;
}

export function regionsPassedBy({ address }: ApiRequest): string[] {
  return address.split("@").slice(1);
}
