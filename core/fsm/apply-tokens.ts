import { err, ok, pick, type Result } from "#core/base";
import type { AclPolicy, AclRole, OneTimeSecret, StoredAclToken } from "#core/model";
import { checkBootstrap, checkRole, exchangedToken, hasExpired, unknownToken } from "#core/tokens";
import type { Applying, Outcome } from "./outcome.ts";
import type { AclBootstrap, TokensDelete, TokensReencrypt } from "./token-commands.ts";

const TOKENS_MAX = 250_000;
const POLICIES_MAX = 10_000;
const ROLES_MAX = 10_000;
/** The maximum number of one-time tokens per ACL token. At the limit, a new one replaces the oldest. */
const ONE_TIME_SECRETS_MAX = 8;

const KEY_IS_GONE = err("unavailable", "the key that encrypted the token was removed before the token was stored", {
  hint: "try again",
});

/**
 * Stores the bootstrap token. `TOKENS_MAX` does not apply, because an operator may need this token to delete others.
 */
function aclBootstrap(applying: Applying, { token, resetIndex }: AclBootstrap): Result<Outcome> {
  const allowed = checkBootstrap(applying.store, resetIndex);
  const added = allowed.ok ? addToken(applying, token) : allowed;
  if (added.ok) applying.store.tokens.noteBootstrap();
  return added;
}

function tokenCreate(applying: Applying, token: StoredAclToken): Result<Outcome> {
  return applying.store.tokens.rows.size < TOKENS_MAX ? addToken(applying, token) : full(TOKENS_MAX, "tokens");
}

function addToken({ store, index }: Applying, token: StoredAclToken): Result<Outcome> {
  if (!store.rootKeys.get(token.encrypted.keyId)) return KEY_IS_GONE;
  // An operator may choose the same secret for a second bootstrap, and a secret must stand for only one token.
  const replaced = store.tokens.withSecretHash(token.secretHash);
  if (replaced) store.tokens.delete(replaced.accessorId);
  store.tokens.put({ ...token, createIndex: index, modifyIndex: index });
  return ok({});
}

function tokenUpdate({ store, index }: Applying, token: StoredAclToken): Result<Outcome> {
  const known = store.tokens.get(token.accessorId);
  if (!known) return unknownToken(token.accessorId);
  store.tokens.put({ ...known, ...pick(token, "name", "type", "policies", "roleIds"), modifyIndex: index });
  return ok({});
}

function tokensDelete({ store }: Applying, { accessorIds }: TokensDelete): Result<Outcome> {
  for (const accessorId of accessorIds ?? []) store.tokens.delete(accessorId);
  return ok({});
}

function tokensReencrypt({ store }: Applying, { tokens }: TokensReencrypt): Result<Outcome> {
  if (tokens?.some(({ encrypted }) => !store.rootKeys.get(encrypted.keyId))) return KEY_IS_GONE;
  for (const { accessorId, encrypted } of tokens ?? []) {
    const known = store.tokens.get(accessorId);
    if (known) store.tokens.putSilently({ ...known, encrypted });
  }
  return ok({});
}

function oneTimeCreate({ store, timeMs }: Applying, secret: OneTimeSecret): Result<Outcome> {
  const token = store.tokens.get(secret.accessorId);
  if (!token) return unknownToken(secret.accessorId);
  const valid = (token.oneTimeSecrets ?? []).filter((earlier) => !hasExpired(earlier, timeMs));
  store.tokens.putSilently({ ...token, oneTimeSecrets: [...valid, secret].slice(-ONE_TIME_SECRETS_MAX) });
  return ok({});
}

function oneTimeExchange({ store, timeMs }: Applying, { secretHash }: OneTimeSecret): Result<Outcome> {
  const token = exchangedToken(store, secretHash, timeMs);
  if (!token.ok) return token;
  const oneTimeSecrets = (token.value.oneTimeSecrets ?? []).filter((secret) => secret.secretHash !== secretHash);
  store.tokens.putSilently({ ...token.value, oneTimeSecrets });
  return ok({});
}

function aclPolicyPut({ store: { policies }, index }: Applying, policy: AclPolicy): Result<Outcome> {
  const known = policies.get(policy.name);
  if (!known && policies.rows.size >= POLICIES_MAX) return full(POLICIES_MAX, "policies");
  policies.put({ ...policy, createIndex: known?.createIndex ?? index, modifyIndex: index });
  return ok({});
}

function aclPolicyDelete({ store }: Applying, { name }: Pick<AclPolicy, "name">): Result<Outcome> {
  store.policies.delete(name);
  return ok({});
}

/**
 * Creates a role if its `createIndex` is 0, and updates it otherwise. An update must not bring back a role that was
 * deleted in the meantime.
 */
function rolePut({ store, index }: Applying, role: AclRole): Result<Outcome> {
  const isNew = role.createIndex === 0;
  if (!isNew && !store.roles.get(role.id)) return unknownRole();
  if (isNew && store.roles.rows.size >= ROLES_MAX) return full(ROLES_MAX, "roles");
  const checked = checkRole(store, role);
  if (!checked.ok) return checked;
  store.roles.put({ ...role, createIndex: role.createIndex || index, modifyIndex: index });
  return ok({});
}

function roleDelete({ store }: Applying, { id }: Pick<AclRole, "id">): Result<Outcome> {
  if (!store.roles.get(id)) return unknownRole();
  store.roles.delete(id);
  return ok({});
}

function unknownRole(): Result<never> {
  return err("invalid", "ACL role not found", { hint: "`drover acl role list` shows the ids of the roles" });
}

function full(max: number, things: string): Result<never> {
  return err("bad_request", `the region has reached its limit of ${max} ACL ${things}`, {
    hint: `delete ${things} that are no longer needed`,
  });
}

export const tokenRules = {
  aclBootstrap,
  tokenCreate,
  tokenUpdate,
  tokensDelete,
  tokensReencrypt,
  oneTimeCreate,
  oneTimeExchange,
  aclPolicyPut,
  aclPolicyDelete,
  rolePut,
  roleDelete,
};
