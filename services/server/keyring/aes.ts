import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";

export const KEY_LENGTH = 32;
const NONCE_LENGTH = 12;
const TAG_LENGTH = 16;

/**
 * The number of nonces that are generated in one batch. Each call to the random generator costs about as much as
 * encrypting a variable.
 */
const NONCES_AT_ONCE = 256;

export function* randomNonces(): Generator<Uint8Array, never> {
  for (;;) {
    const bytes = randomBytes(NONCES_AT_ONCE * NONCE_LENGTH);
    for (let at = 0; at < bytes.length; at += NONCE_LENGTH) yield bytes.subarray(at, at + NONCE_LENGTH);
  }
}

export function newAesKey(): Uint8Array {
  return randomBytes(KEY_LENGTH);
}

export function seal(
  key: Uint8Array,
  clear: Uint8Array,
  context: string,
  nonce: Uint8Array = randomBytes(NONCE_LENGTH),
): Uint8Array {
  const cipher = createCipheriv("aes-256-gcm", key, nonce).setAAD(Buffer.from(context));
  return Buffer.concat([nonce, cipher.update(clear), cipher.final(), cipher.getAuthTag()]);
}

/** Returns undefined if the data was changed, or was sealed with another key or context. */
export function unseal(key: Uint8Array, sealed: Uint8Array, context: string): Buffer | undefined {
  if (sealed.length < NONCE_LENGTH + TAG_LENGTH) return undefined;
  const decipher = createDecipheriv("aes-256-gcm", key, sealed.subarray(0, NONCE_LENGTH));
  decipher.setAAD(Buffer.from(context)).setAuthTag(sealed.subarray(-TAG_LENGTH));
  try {
    return Buffer.concat([decipher.update(sealed.subarray(NONCE_LENGTH, -TAG_LENGTH)), decipher.final()]);
  } catch {
    return undefined;
  }
}
