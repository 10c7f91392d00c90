/** Declares the keys with which a region encrypts variables and signs identities. */
import {
  bytes,
  type DraftFields,
  type InferFields,
  instantMs,
  int,
  ref,
  type Struct,
  struct,
  text,
  word,
} from "#core/schema";

const wrappedKeyFields = { provider: text(1), wrappingKeyId: text(2), data: bytes(3) };
/** A key that is encrypted with a wrapping key, which is not part of the state. */
export interface WrappedKey extends InferFields<typeof wrappedKeyFields> {}
export const WrappedKey: Struct<WrappedKey, DraftFields<typeof wrappedKeyFields>> = struct(
  "WrappedKey",
  wrappedKeyFields,
);

const signingKeyFields = { modulus: text(1), exponent: text(2), sealedPrivateKey: bytes(3) };
/** An RSA key. Its public part is in base64url, and its private part is encrypted with the data key. */
export interface SigningKey extends InferFields<typeof signingKeyFields> {}
export const SigningKey: Struct<SigningKey, DraftFields<typeof signingKeyFields>> = struct(
  "SigningKey",
  signingKeyFields,
);

const rootKeyMetaFields = {
  keyId: text(1),
  algorithm: text(2),
  createTimeMs: instantMs(3),
  createIndex: int(4),
  modifyIndex: int(5),
  state: word(6, ["inactive", "active", "prepublished", "rekeying"] as const),
  /** The time at which a prepublished key becomes active. */
  publishTimeMs: instantMs(7),
};
/** The part of a root key that the API shows. */
export interface RootKeyMeta extends InferFields<typeof rootKeyMetaFields> {}
export const RootKeyMeta: Struct<RootKeyMeta, DraftFields<typeof rootKeyMetaFields>> = struct(
  "RootKeyMeta",
  rootKeyMetaFields,
);

const rootKeyFields = {
  ...rootKeyMetaFields,
  dataKey: ref(20, () => WrappedKey),
  signer: ref(21, () => SigningKey, { nullable: true }),
  activeTimeMs: instantMs(22),
  retireTimeMs: instantMs(23),
  /** The index at which the key stopped being active. It is 0 if the key is active or never was. */
  retireIndex: int(24),
  /**
   * Allocations that were created between this index and `retireIndex` may hold non-expiring tokens that this key has
   * signed.
   */
  signsFromIndex: int(25),
  /** The time by which all expiring tokens that this key has signed will have expired. */
  signedUntilMs: int(26),
};
export interface RootKey extends InferFields<typeof rootKeyFields> {}
export const RootKey: Struct<RootKey, DraftFields<typeof rootKeyFields>> = struct("RootKey", rootKeyFields);
