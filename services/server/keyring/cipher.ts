import type { Result } from "#core/base";

export interface Encrypted {
  readonly keyId: string;
  /** The nonce, the ciphertext and the authentication tag. */
  readonly data: Uint8Array;
}

/**
 * Encrypts data with root keys. `context` identifies where the data belongs. It is authenticated but not stored, so
 * data that is copied to another place cannot be decrypted there.
 */
export interface Cipher {
  encrypt(clear: Uint8Array, context: string): Promise<Result<Encrypted>>;
  decrypt(encrypted: Encrypted, context: string): Promise<Result<Uint8Array>>;
}

/** A part of the server that stores encrypted data. */
export interface KeyUser {
  usesKey(keyId: string): boolean;
  /** Re-encrypts with the active key all data that uses `keyId`. It is called again after a failure or a restart. */
  reencrypt(keyId: string): Promise<Result<void>>;
}
