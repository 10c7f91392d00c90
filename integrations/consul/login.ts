import { err, ok, type Result, Secret } from "#core/base";
import { callExisting, callVoid } from "./call.ts";
import type { Transport } from "./transport.ts";

/** The fields of a token that say nothing about its permissions. */
const INDIVIDUAL = new Set(
  "AccessorID SecretID Description CreateTime ExpirationTime Hash CreateIndex ModifyIndex".split(" "),
);

/** Any server may answer a `stale` read. Only the leader answers a `consistent` one. */
export type ReadMode = "stale" | "consistent";

export interface LoginToken {
  readonly secret: Secret;
  readonly accessorId: string;
  /** A string that is equal for tokens with the same permissions. */
  readonly rights: string;
  readonly ttlMs: number | undefined;
}

interface AclToken {
  readonly SecretID: string;
  readonly AccessorID: string;
  readonly CreateTime: string;
  readonly ExpirationTime?: string;
}

export async function logIn(
  transport: Transport,
  AuthMethod: string,
  BearerToken: string,
  Meta: object,
): Promise<Result<LoginToken>> {
  const answer = await callExisting<AclToken>(transport, {
    method: "POST",
    path: "/acl/login",
    body: { AuthMethod, BearerToken, Meta },
    token: new Secret(""),
  });
  if (!answer.ok) {
    const { code, message } = answer.failure;
    if (code === "unavailable") return answer;
    const reason =
      code === "denied"
        ? "the method, a binding rule, or the role nomad-NAMESPACE-tasks for the namespace of the job is missing"
        : message;
    return err(
      code,
      `cannot log in with the auth method "${AuthMethod}": ${reason}; run \`drover setup consul -check\``,
    );
  }
  const { SecretID, AccessorID, CreateTime, ExpirationTime } = answer.value;
  return ok({
    secret: new Secret(SecretID),
    accessorId: AccessorID,
    rights: JSON.stringify(Object.entries(answer.value).filter(([name]) => !INDIVIDUAL.has(name))),
    ttlMs: ExpirationTime ? Date.parse(ExpirationTime) - Date.parse(CreateTime) : undefined,
  });
}

export async function isValidToken(transport: Transport, token: Secret, mode: ReadMode): Promise<Result<boolean>> {
  const read = await callVoid(transport, { method: "GET", path: "/acl/token/self", query: { [mode]: "" }, token });
  return read.ok || read.failure.code === "denied" ? ok(read.ok) : read;
}

/** Logs a token out. It is not an error if the token no longer exists. */
export async function logOut(transport: Transport, token: Secret): Promise<Result<unknown>> {
  const done = await callVoid(transport, { method: "POST", path: "/acl/logout", token });
  if (done.ok) return done;
  const valid = await isValidToken(transport, token, "consistent");
  return valid.ok && !valid.value ? valid : done;
}
