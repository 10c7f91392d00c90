import { RootKey, SigningKey, WrappedKey } from "#core/model";
import { bool, type DraftFields, type InferFields, int, ref, type Struct, struct, text } from "#core/schema";

const rootKeyAddFields = { key: ref(1, () => RootKey), isFull: bool(2) };
/** Adds an active or prepublished key. `isFull` asks for the data of all other keys to be encrypted again. */
export interface RootKeyAdd extends InferFields<typeof rootKeyAddFields> {}
const RootKeyAdd: Struct<RootKeyAdd, DraftFields<typeof rootKeyAddFields>> = struct("RootKeyAdd", rootKeyAddFields);

const rootKeyNameFields = { keyId: text(1) };
export interface RootKeyName extends InferFields<typeof rootKeyNameFields> {}
const RootKeyName: Struct<RootKeyName, DraftFields<typeof rootKeyNameFields>> = struct(
  "RootKeyName",
  rootKeyNameFields,
);

const rootKeySignerFields = { keyId: text(1), signer: ref(2, () => SigningKey) };
/** Gives a root key its signing key. */
export interface RootKeySigner extends InferFields<typeof rootKeySignerFields> {}
const RootKeySigner: Struct<RootKeySigner, DraftFields<typeof rootKeySignerFields>> = struct(
  "RootKeySigner",
  rootKeySignerFields,
);

const rootKeyRewrapFields = { keyId: text(1), dataKey: ref(2, () => WrappedKey) };
/** Replaces the stored form of a root key with one that another wrapping key has encrypted. */
export interface RootKeyRewrap extends InferFields<typeof rootKeyRewrapFields> {}
const RootKeyRewrap: Struct<RootKeyRewrap, DraftFields<typeof rootKeyRewrapFields>> = struct(
  "RootKeyRewrap",
  rootKeyRewrapFields,
);

const rootKeyUseFields = { keyId: text(1), signedUntilMs: int(2), signsFromIndex: int(3) };
/** Records that a key is about to sign tokens, so that the key is not removed while they are valid. */
export interface RootKeyUse extends InferFields<typeof rootKeyUseFields> {}
const RootKeyUse: Struct<RootKeyUse, DraftFields<typeof rootKeyUseFields>> = struct("RootKeyUse", rootKeyUseFields);

const rootKeyRemoveFields = { keyId: text(1), isForced: bool(2) };
export interface RootKeyRemove extends InferFields<typeof rootKeyRemoveFields> {}
const RootKeyRemove: Struct<RootKeyRemove, DraftFields<typeof rootKeyRemoveFields>> = struct(
  "RootKeyRemove",
  rootKeyRemoveFields,
);

const nodeKeyChangeFields = { nodeId: text(1), keyId: text(2) };
/** Records the key that has signed the identity of a node. */
export interface NodeKeyChange extends InferFields<typeof nodeKeyChangeFields> {}
const NodeKeyChange: Struct<NodeKeyChange, DraftFields<typeof nodeKeyChangeFields>> = struct(
  "NodeKeyChange",
  nodeKeyChangeFields,
);

export const keyringCommandTypes = {
  rootKeyAdd: { number: 140, payload: RootKeyAdd },
  rootKeyActivate: { number: 141, payload: RootKeyName },
  rootKeyRekeyed: { number: 142, payload: RootKeyName },
  rootKeySigner: { number: 143, payload: RootKeySigner },
  rootKeyUse: { number: 144, payload: RootKeyUse },
  rootKeyRemove: { number: 145, payload: RootKeyRemove },
  nodeKeyChange: { number: 146, payload: NodeKeyChange },
  rootKeyRewrap: { number: 147, payload: RootKeyRewrap },
} as const;
