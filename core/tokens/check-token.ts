import { err, ok, type Result } from "#core/base";
import type { AclToken, StoredAclToken } from "#core/model";
import type { Store } from "#core/store";
import { hasExpired } from "./lifetime.ts";
import { firstRefusal, LABEL_LENGTH_MAX, LINKS_MAX, NAME_FORM, NAME_HINT } from "./refusal.ts";

/** The part of a token that can be changed later. */
type TokenGrants = Pick<StoredAclToken, "name" | "type" | "policies" | "roleIds">;

/**
 * Validates and returns the name, type, policies and roles that a request gives a token. The token's roles must exist,
 * but its policies may be created later.
 */
export function grantsOf(store: Store, sent: AclToken): Result<TokenGrants> {
  const { name, type } = sent;
  const [policies, roles] = [[...new Set(sent.policies)], sent.roles ?? []];
  const links = policies.length + roles.length;
  const wrongName = policies.find((policy) => !NAME_FORM.test(policy));
  const refusal = firstRefusal("token", [
    [name.length > LABEL_LENGTH_MAX, "token name too long", `use at most ${LABEL_LENGTH_MAX} characters`],
    [type !== "client" && type !== "management", "token type must be client or management"],
    [type === "client" && links === 0, "client token missing policies or roles"],
    [type === "management" && links > 0, "management token cannot be associated with policies or roles"],
    [links > LINKS_MAX, `a token may have at most ${LINKS_MAX} policies and roles`],
    [wrongName !== undefined, `invalid policy name '${wrongName}'`, NAME_HINT],
  ]);
  if (refusal) return refusal;
  const roleIds = roles.length === 0 ? ok(null) : roleIdsOf(store, roles);
  return roleIds.ok ? ok({ name, type, policies: links === 0 ? null : policies, roleIds: roleIds.value }) : roleIds;
}

function roleIdsOf({ roles }: Store, links: NonNullable<AclToken["roles"]>): Result<string[]> {
  const ids = new Set<string>();
  for (const { id, name } of links) {
    const role = id === "" ? roles.named(name) : roles.get(id);
    if (!role)
      return err("bad_request", `cannot find role ${id || name}`, { hint: "`drover acl role list` shows the roles" });
    ids.add(role.id);
  }
  return ok([...ids]);
}

/**
 * Checks that ACLs may be bootstrapped. To bootstrap again, the operator writes the index of the previous bootstrap to
 * a reset file, and it arrives here as `resetIndex`. Each bootstrap changes the index, so a reset file works only once.
 */
export function checkBootstrap(store: Store, resetIndex: number): Result<void> {
  const index = store.tableIndex("acl_token_bootstrap");
  if (index === 0 || index === resetIndex) return ok(undefined);
  const message =
    resetIndex === 0
      ? `ACL bootstrap already done (reset index: ${index})`
      : `Invalid bootstrap reset index (specified ${resetIndex}, reset index: ${index})`;
  return err("bad_request", message, {
    hint: "if all management tokens are lost, write the reset index to server/acl-bootstrap-reset in the server's data_dir",
  });
}

/** Returns the token for which a one-time token can be exchanged now. */
export function exchangedToken({ tokens }: Store, secretHash: string, nowMs: number): Result<StoredAclToken> {
  const secret = tokens.oneTimeSecret(secretHash);
  const token = secret && !hasExpired(secret, nowMs) ? tokens.get(secret.accessorId) : undefined;
  if (token && !hasExpired(token, nowMs)) return ok(token);
  return err("denied", "Permission denied", {
    hint: "the one-time token is unknown, used or expired; create a new one",
  });
}

export function unknownToken(accessorId: string): Result<never> {
  return err("bad_request", `cannot find token ${accessorId}`, { hint: "`drover acl token list` shows the accessors" });
}
