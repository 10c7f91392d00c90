import type { Result } from "#core/base";

export interface Encrypted {
  readonly keyId: string;
  /** The nonce, the ciphertext and the authentication tag. */
  readonly data: Uint8Array;
}

/** Encrypts data with root keys. `context` is authenticated but not stored, so data cannot be moved to another place. */
export interface Cipher {
  encrypt(clear: Uint8Array, context: string): Promise<Result<Encrypted>>;
  decrypt(encrypted: Encrypted, context: string): Promise<Result<Uint8Array>>;
}

/** A part of the server that stores encrypted data. */
export interface KeyUser {
  usesKey(keyId: string): boolean;
  /** Encrypts all data of this key again with the active one. It is called again after a failure or a restart. */
  reencrypt(keyId: string): Promise<Result<void>>;
}
