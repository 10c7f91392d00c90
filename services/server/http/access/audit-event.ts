/** Chooses what the audit log says about a request. Only fields that are named here can get into it. */
import { addressOfCaller, endpoints } from "#core/api";
import type { AuditEvent } from "#core/audit";
import type { Store } from "#core/store";
import { parseJson } from "#core/wire";
import { hashSecret } from "#server/tokens";
import type { ApiRequest } from "../request.ts";

/** A string in the audit log is truncated after this many characters. */
const TEXT_LENGTH_MAX = 256;
/** The maximum number of the caller's roles in a line of the audit log. */
const ROLES_MAX = 32;
/** The maximum length of a body from which the audit log takes names and ids. Longer bodies are not parsed. */
const BODY_LENGTH_MAX = 64 * 1024;

const UUID_LENGTH = 36;
const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/gi;
const JWT = /\beyJ[\w.-]{16,}/g;

const QUERY_NAMES = ["task", "action", "allocID", "node_id", "purge", "lock-acquire", "lock-renew", "lock-release"];
const BODY_NAMES: ReadonlyMap<string, string> = new Map(
  ["ID", "Name", "Type", "AccessorID", "AuthMethodName", "EvalID", "DispatchedJobID", "RolloutID"].map((name) => [
    name.toLowerCase(),
    name,
  ]),
);

export type Details = Record<string, string>;
export type AuditOutcome = Pick<AuditEvent, "event" | "received" | "status" | "details">;
export type AuditedRequest = Pick<
  ApiRequest,
  "endpoint" | "method" | "params" | "namespace" | "address" | "requestId" | "caller"
>;

export function auditEvent(request: AuditedRequest, { details, ...outcome }: AuditOutcome, store: Store): AuditEvent {
  const { endpoint, method, params, namespace, address, requestId } = request;
  const { kind, accessorId, name, roleNames, permissions } = request.caller;
  const clean = (text: string): string => withoutSecrets(text, store);
  return {
    ...outcome,
    action: endpoint,
    method,
    path: endpoints[endpoint].path.replaceAll(/:([a-z]+)\+?/g, (_, parameter: string) =>
      clean(params[parameter] ?? ""),
    ),
    namespace: clean(namespace),
    caller: {
      kind,
      accessor: accessorId,
      name: clean(name),
      roles: roleNames.slice(0, ROLES_MAX),
      management: permissions.isManagement,
    },
    address: addressOfCaller(address),
    ...(requestId !== undefined && { requestId: clean(requestId) }),
    details: Object.fromEntries(Object.entries(details).map(([key, text]) => [key, clean(text)])),
  };
}

/** Masks token secrets and JWTs. People confuse the secret of a token with its accessor, and then send it in a path. */
function withoutSecrets(text: string, { tokens }: Store): string {
  return text
    .slice(0, TEXT_LENGTH_MAX + UUID_LENGTH)
    .replaceAll(UUID, (id) => (tokens.withSecretHash(hashSecret(id)) ? "*".repeat(UUID_LENGTH) : id))
    .slice(0, TEXT_LENGTH_MAX)
    .replaceAll(JWT, "***")
    .replaceAll(/\p{Cc}/gu, " ");
}

/**
 * Picks the query parameters to record. For a command, only the program is recorded, because arguments often contain
 * passwords.
 */
export function queryDetails({ query }: ApiRequest): Details {
  const given = QUERY_NAMES.filter((name) => query(name) !== undefined).map(
    (name) => [name, query(name) ?? ""] as const,
  );
  const command = parseJson(query("command") ?? "[]");
  const [program] = command.ok && Array.isArray(command.value) ? (command.value as unknown[]) : [];
  return { ...Object.fromEntries(given), ...(typeof program === "string" && { program }) };
}

/** Picks the fields that say which object a request or an answer is about. */
export function namesIn(json: string): Details {
  const parsed = json !== "" && json.length <= BODY_LENGTH_MAX ? parseJson(json) : undefined;
  if (!parsed?.ok) return {};
  const body = (parsed.value ?? {}) as { readonly Token?: unknown; readonly Volume?: unknown };
  const objects = [body.Token, body.Volume, body].filter((each) => typeof each === "object" && each !== null);
  const details: Details = {};
  for (const [key, value] of objects.flatMap((each) => Object.entries<unknown>({ ...each }))) {
    const name = BODY_NAMES.get(key.toLowerCase());
    if (name !== undefined && typeof value === "string" && value !== "") details[name] = value;
  }
  return details;
}
