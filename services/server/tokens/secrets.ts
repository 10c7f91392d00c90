import { createHash } from "node:crypto";
import { err, ok, type Result, utf8Decode, utf8Encode } from "#core/base";
import { StoredAclToken } from "#core/model";
import { empty } from "#core/schema";
import type { Cipher } from "#server/keyring";
import { firstBatch } from "./batch.ts";
import type { TokenPorts } from "./ports.ts";

/**
 * Hashes the secret of a token. Secrets are random UUIDs, so they need neither a salt nor a slow hash. Because only
 * hashes are compared, the duration of a lookup does not reveal how much of a guess was right.
 */
export function hashSecret(secret: string): string {
  return createHash("sha256").update(secret).digest("base64");
}

export function encryptSecret(cipher: Cipher, accessorId: string, secret: string): ReturnType<Cipher["encrypt"]> {
  return cipher.encrypt(utf8Encode(secret), tokenContext(accessorId));
}

export async function decryptSecret(
  cipher: Cipher,
  { accessorId, encrypted }: StoredAclToken,
): Promise<Result<string>> {
  const clear = await cipher.decrypt(encrypted, tokenContext(accessorId));
  if (clear.ok) return ok(utf8Decode(clear.value));
  return err("corrupt", `the secret of ${tokenContext(accessorId)} cannot be decrypted: ${clear.failure.message}`, {
    hint: "the token still works; restore the wrapping key, or replace the token",
  });
}

export function tokenContext(accessorId: string): string {
  return `token ${accessorId}`;
}

export async function reencryptSecrets({ store, cipher, propose }: TokenPorts, keyId: string): Promise<Result<void>> {
  while (store().tokens.usesKey(keyId)) {
    const tokens: StoredAclToken[] = [];
    for (const token of firstBatch(store().tokens.encryptedWith(keyId))) {
      const secret = await decryptSecret(cipher, token);
      const encrypted = secret.ok ? await encryptSecret(cipher, token.accessorId, secret.value) : secret;
      if (!encrypted.ok) return encrypted;
      if (encrypted.value.keyId === keyId) return err("conflict", `key ${keyId} is still the active key`);
      tokens.push(empty(StoredAclToken, { accessorId: token.accessorId, encrypted: encrypted.value }));
    }
    const written = await propose({ name: "tokensReencrypt", payload: { tokens } });
    if (!written.ok) return written;
  }
  return ok(undefined);
}
