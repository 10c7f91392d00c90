import { err, ok, type Result } from "#core/base";
import type { RulesCursor, SharedRow } from "#core/model";
import { completesRow, kindOf, partsOf, supersedes } from "#core/sharing";
import { RowTable, type Store } from "#core/store";
import { hasExpired } from "#core/tokens";
import { namespaceUse } from "./apply-namespaces.ts";
import { poolUse } from "./apply-pools.ts";
import type { Command, CommandName } from "./commands.ts";
import type { Applying, Outcome } from "./outcome.ts";
import type { AuthorityChange, RulesCopy, SecretsCopy } from "./sharing-commands.ts";

/**
 * The maximum number of histories that the authority remembers. Each new leader begins one. A region whose cursor is in
 * a forgotten history has to compare all its rules.
 */
const HISTORIES_MAX = 64;

const AUTHORITY_CHANGED = err("conflict", "the authority has changed in the meantime", {
  hint: "`drover operator replication status` shows the present one",
});

/**
 * The commands that always change shared rules. Token commands are not listed, because they do so only if a token is
 * global.
 */
const sharedWrites: ReadonlySet<CommandName> = new Set([
  "aclBootstrap",
  "aclPolicyPut",
  "aclPolicyDelete",
  "rolePut",
  "roleDelete",
  "authMethodPut",
  "authMethodDelete",
  "bindingRulePut",
  "bindingRuleDelete",
  "namespacePut",
  "namespaceDelete",
  "nodePoolPut",
  "nodePoolDelete",
  "quotaPut",
  "quotaDelete",
  "admissionPolicyPut",
  "admissionPolicyDelete",
] as const);

export const sharingRules = { authorityChange, rulesCopy, historyBegin, leftoversDrop, secretsCopy };

/**
 * Refuses a change of the shared rules outside the authority. The state machine checks this, so that a write which was
 * proposed just before a handover cannot take effect after it.
 */
export function refuseSharedWrite(
  { store, timeMs }: Applying,
  name: CommandName,
  payload: unknown,
): Result<never> | undefined {
  const state = store.sharing.row;
  if (!state || state.role === "holder" || !changesSharedRules(store, { name, payload } as Command, timeMs))
    return undefined;
  const { region } = state.authority;
  const reason = region === state.ownRegion ? "does not have the newest rules" : "is the authority now";
  return err("unavailable", `the shared rules cannot be changed here, because region "${region}" ${reason}`, {
    hint: "try again; if the problem lasts, see `drover operator replication status`",
  });
}

/**
 * Whether a command changes shared rules. Deleting an expired global token does not count: every region may do that.
 */
function changesSharedRules({ tokens }: Store, command: Command, timeMs: number): boolean {
  if (command.name === "tokenCreate" || command.name === "tokenUpdate") return command.payload.global;
  if (command.name !== "tokensDelete") return sharedWrites.has(command.name);
  const deleted = (command.payload.accessorIds ?? []).map((accessorId) => tokens.get(accessorId));
  return deleted.some((token) => token?.global === true && !hasExpired(token, timeMs));
}

function authorityChange(
  { store: { sharing } }: Applying,
  { authority, role, ownRegion, joins }: AuthorityChange,
): Result<Outcome> {
  const known = sharing.row;
  const isSame = known?.authority.id === authority.id;
  if (!isSame && !supersedes(authority, known?.authority)) return AUTHORITY_CHANGED;
  if (role === "giver" && known?.role !== "holder") return AUTHORITY_CHANGED;
  const hasJoined = joins || role === "holder" || known?.hasJoined === true;
  if (isSame && (role !== "holder" || known.role === "holder")) {
    sharing.update({ hasJoined });
    return ok({});
  }
  sharing.staged = new RowTable();
  sharing.put({
    authority,
    role,
    ownRegion,
    hasJoined,
    // The successor of a handover continues to copy from the same region. Everybody else has a new source.
    cursor: role === "follower" && authority.region === ownRegion ? (known?.cursor ?? null) : null,
    histories: role === "giver" ? (known?.histories ?? null) : null,
    leftovers: role === "holder" ? null : (known?.leftovers ?? null),
  });
  return ok({});
}

function historyBegin({ store: { sharing } }: Applying, beginning: RulesCursor): Result<Outcome> {
  const histories = sharing.row?.histories ?? [];
  if (!sharing.row || sharing.row.role === "follower") return AUTHORITY_CHANGED;
  if (histories.at(-1)?.historyId !== beginning.historyId)
    sharing.update({ histories: [...histories, beginning].slice(-HISTORIES_MAX) });
  return ok({});
}

function rulesCopy({ store }: Applying, copy: RulesCopy): Result<Outcome> {
  const { sharing } = store;
  if (sharing.row?.authority.id !== copy.authorityId || sharing.row.role === "holder") return AUTHORITY_CHANGED;
  if (copy.stagedBefore === 0) sharing.staged = new RowTable();
  if (sharing.staged.size !== copy.stagedBefore) return err("conflict", "another transfer has interrupted this one");
  for (const row of copy.rows ?? []) sharing.staged.set(row.key, row);
  if (copy.isStaged) return ok({});
  const rows = [...sharing.staged.values()];
  sharing.staged = new RowTable();
  const leftovers = applyRows(store, rows);
  if (!leftovers.ok) return leftovers;
  // Record that ACLs have been bootstrapped. Otherwise anybody could bootstrap again if this region became the
  // authority.
  if (copy.isBootstrapped && store.tableIndex("acl_token_bootstrap") === 0) store.tokens.noteBootstrap();
  sharing.update({
    role: "follower",
    hasJoined: true,
    cursor: copy.cursor ?? sharing.row.cursor,
    leftovers: leftovers.value,
  });
  return ok({});
}

/** Applies all rows or none, and returns the new list of leftovers. */
function applyRows(store: Store, rows: readonly SharedRow[]): Result<string[]> {
  const [writes, unwanted] = [[] as (() => void)[], new Set(store.sharing.row?.leftovers)];
  for (const row of rows) {
    if (row.encrypted && !store.rootKeys.get(row.encrypted.keyId))
      return err("unavailable", "a root key was removed during the transfer", { hint: "the transfer starts again" });
    const write = row.content.length > 0 ? kindOf(row.key)?.prepare(store, row) : undefined;
    if (write?.ok === false) return write;
    if (write) writes.push(write.value);
    unwanted.delete(row.key);
  }
  // Deletions come first, because a new token may have the secret of a deleted one.
  const kept = removeUnused(
    store,
    rows.filter(({ content }) => content.length === 0).map(({ key }) => key),
  );
  for (const write of writes) write();
  return ok([...unwanted, ...removeUnused(store, kept)]);
}

/** A row is skipped if it has changed, or if its root key was removed, since the leader asked for its secret. */
function secretsCopy({ store }: Applying, { rows }: SecretsCopy): Result<Outcome> {
  for (const row of rows ?? []) {
    if (!row.encrypted || !store.rootKeys.get(row.encrypted.keyId) || !completesRow(store, row)) continue;
    const write = kindOf(row.key)?.prepare(store, row);
    if (write?.ok) write.value();
  }
  return ok({});
}

function leftoversDrop({ store }: Applying): Result<Outcome> {
  const leftovers = store.sharing.row?.leftovers;
  if (leftovers) store.sharing.update({ leftovers: removeUnused(store, leftovers) });
  return ok({});
}

/** Deletes the rows that this region does not use, and returns the keys of the others. */
function removeUnused(store: Store, keys: readonly string[]): string[] {
  const kept: string[] = [];
  for (const key of keys) {
    const [kind, { id }] = [kindOf(key), partsOf(key)];
    if (!kind?.has(store, id)) continue;
    if (useOfShared(store, key) === undefined) kind.remove(store, id);
    else kept.push(key);
  }
  return kept;
}

/** Says what still uses a shared row in this region, or returns undefined if nothing does. */
export function useOfShared(store: Store, key: string): string | undefined {
  const { name, id } = partsOf(key);
  if (name === "quota") return store.quotas.named(id)?.namespaces.size ? "namespaces" : undefined;
  if (name === "node pool") return poolUse(store, id);
  // The namespace "default" exists without a row, so deleting its row only resets its settings.
  return name === "namespace" && id !== "default" ? namespaceUse(store, id) : undefined;
}
