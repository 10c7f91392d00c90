import { err, ok, type Result } from "#core/base";
import { signingUse } from "#core/keyring";
import type { RootKey } from "#core/model";
import type { Store } from "#core/store";
import { unknownNode } from "./apply-nodes.ts";
import type {
  NodeKeyChange,
  RootKeyAdd,
  RootKeyName,
  RootKeyRemove,
  RootKeyRewrap,
  RootKeySigner,
  RootKeyUse,
} from "./keyring-commands.ts";
import type { Applying, Outcome } from "./outcome.ts";

const ROOT_KEYS_MAX = 256;

function addRootKey(applying: Applying, { key, isFull }: RootKeyAdd): Result<Outcome> {
  const { store, index } = applying;
  const earlier = store.rootKeys.all;
  if (earlier.length >= ROOT_KEYS_MAX)
    return err("invalid", `the keyring is full: it holds ${ROOT_KEYS_MAX} keys`, {
      hint: "remove old keys with `drover operator root keyring remove`",
    });
  // Retire prepublished keys. Otherwise one of them would later replace the new key, and if the rotation is due to a
  // leak, they may have leaked too.
  for (const waiting of earlier.filter(({ state }) => state === "prepublished"))
    change(applying, waiting.keyId, { state: "inactive", retireTimeMs: applying.timeMs });
  store.rootKeys.put({ ...key, state: "prepublished", createIndex: index, modifyIndex: index });
  if (key.state === "active") activateRootKey(applying, key);
  if (isFull) for (const { keyId } of earlier) change(applying, keyId, { state: "rekeying" });
  return ok({});
}

function activateRootKey(applying: Applying, { keyId }: RootKeyName): Result<Outcome> {
  const { store, index, timeMs } = applying;
  if (store.rootKeys.get(keyId)?.state !== "prepublished") return unknownKey();
  const previous = store.rootKeys.active;
  if (previous) change(applying, previous.keyId, { state: "inactive", retireIndex: index, retireTimeMs: timeMs });
  else moveNodes(applying, "", keyId);
  return change(applying, keyId, { state: "active", activeTimeMs: timeMs, signsFromIndex: previous ? index : 0 });
}

/**
 * Marks a rekeying key as inactive if no data uses it any more. The leader has checked that already, but a variable
 * that was encrypted before the rotation can reach the log after the leader's last scan.
 */
function finishRekeying(applying: Applying, { keyId }: RootKeyName): Result<Outcome> {
  const { store } = applying;
  const isFinished = store.rootKeys.get(keyId)?.state === "rekeying" && encryptedData(store, keyId) === undefined;
  return isFinished ? change(applying, keyId, { state: "inactive" }) : ok({});
}

/** Names the kind of data that is still encrypted with a key. */
function encryptedData(store: Store, keyId: string): string | undefined {
  if (store.variables.usesKey(keyId)) return "variables";
  if (store.csi.byKey.has(keyId)) return "the secrets of CSI volumes";
  if (store.tokens.usesKey(keyId)) return "ACL tokens";
  if (store.signIn.encryptedWith(keyId).length > 0) return "auth methods";
  if (store.mesh.authority.row?.encrypted.keyId === keyId) return "the certificates of the mesh";
  return undefined;
}

/** Adds a signing key to a root key that has none. Replacing one would invalidate the tokens that it has signed. */
function addSigner(applying: Applying, { keyId, signer }: RootKeySigner): Result<Outcome> {
  return applying.store.rootKeys.get(keyId)?.signer ? ok({}) : change(applying, keyId, { signer });
}

function rewrap(applying: Applying, { keyId, dataKey }: RootKeyRewrap): Result<Outcome> {
  return change(applying, keyId, { dataKey });
}

function recordUse(applying: Applying, use: RootKeyUse): Result<Outcome> {
  const key = applying.store.rootKeys.get(use.keyId);
  if (!key) return unknownKey();
  return change(applying, key.keyId, {
    signedUntilMs: Math.max(key.signedUntilMs, use.signedUntilMs),
    signsFromIndex: Math.min(key.signsFromIndex, use.signsFromIndex),
  });
}

function removeRootKey(applying: Applying, { keyId, isForced }: RootKeyRemove): Result<Outcome> {
  const { store, timeMs } = applying;
  const key = store.rootKeys.get(keyId);
  if (!key) return unknownKey();
  if (key.state === "active") return err("invalid", "active root key cannot be deleted - call rotate first");
  const data = encryptedData(store, keyId);
  const use = data
    ? `${data} use the key until \`drover operator root keyring rotate -full\` has encrypted them again`
    : signingUse(store, key, timeMs);
  if (use !== undefined && !isForced)
    return err("invalid", "root key in use, cannot delete", {
      hint: `${use}; -force removes the key anyway, which makes its tokens invalid and its variables unreadable`,
    });
  store.rootKeys.delete(keyId);
  moveNodes(applying, keyId, store.rootKeys.active?.keyId ?? "");
  return ok({});
}

function changeNodeKey({ store, index }: Applying, { nodeId, keyId }: NodeKeyChange): Result<Outcome> {
  const node = store.nodes.get(nodeId);
  if (!node) return unknownNode();
  if (!store.rootKeys.get(keyId)) return unknownKey();
  store.putNode({ ...node, identitySigningKeyId: keyId, modifyIndex: index });
  return ok({});
}

function moveNodes(applying: Applying, fromKeyId: string, keyId: string): void {
  const nodes = [...applying.store.nodes.values()].filter((node) => node.identitySigningKeyId === fromKeyId);
  for (const { id } of nodes) changeNodeKey(applying, { nodeId: id, keyId });
}

function change({ store, index }: Applying, keyId: string, changes: Partial<RootKey>): Result<Outcome> {
  const key = store.rootKeys.get(keyId);
  if (!key) return unknownKey();
  store.rootKeys.put({ ...key, ...changes, modifyIndex: index });
  return ok({});
}

function unknownKey(): Result<never> {
  return err("invalid", "root key not found", { hint: "`drover operator root keyring list` shows the keys" });
}

export const keyringRules = {
  rootKeyAdd: addRootKey,
  rootKeyActivate: activateRootKey,
  rootKeyRekeyed: finishRekeying,
  rootKeySigner: addSigner,
  rootKeyRewrap: rewrap,
  rootKeyUse: recordUse,
  rootKeyRemove: removeRootKey,
  nodeKeyChange: changeNodeKey,
};
