import { createHash } from "node:crypto";
import { pick, Secret } from "#core/base";
import type { AclToken, AclTokenStub, StoredAclToken } from "#core/model";
import type { Store } from "#core/store";
import { formatDuration } from "#core/values";

/** Computes the `Hash` field of an API object, which lets callers detect that the object has changed. */
export function contentHash(...content: readonly unknown[]): Uint8Array {
  return createHash("sha256").update(JSON.stringify(content)).digest();
}

/** Returns a token without its secret. Its roles appear with their current names, and deleted roles are left out. */
function tokenStub(token: StoredAclToken, store: Store): AclTokenStub {
  const { accessorId, name, type, policies, global, roleIds, createTimeMs, createIndex, modifyIndex } = token;
  const roles = roleIds?.flatMap((id) => store.roles.get(id) ?? []).map((role) => pick(role, "id", "name")) ?? null;
  const hash = contentHash(name, type, policies, roleIds, global);
  const expirationTimeMs = token.expirationTimeMs || null;
  return {
    accessorId,
    name,
    type,
    policies,
    global,
    roles,
    hash,
    createTimeMs,
    expirationTimeMs,
    createIndex,
    modifyIndex,
  };
}

/** Returns a token as Nomad's API lists it: with null instead of an empty list of policies, and without role names. */
export function listedToken(token: StoredAclToken, store: Store): AclTokenStub {
  const stub = tokenStub(token, store);
  const roles = stub.roles?.map(({ id }) => ({ id, name: "" })) ?? null;
  return { ...stub, policies: stub.policies?.length ? stub.policies : null, roles };
}

export function shownToken(token: StoredAclToken, secret: string, store: Store): AclToken {
  const expirationTtl = token.ttlMs === 0 ? "" : formatDuration(token.ttlMs * 1e6);
  return { ...tokenStub(token, store), secretId: new Secret(secret), expirationTtl };
}
