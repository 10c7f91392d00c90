import { err, ok, type Result, utf8Decode } from "#core/base";
import type { StoredVariable, Variable } from "#core/model";
import { shownVariable } from "#core/variables";
import { encodeValue } from "#core/wire";
import type { Cipher } from "#server/keyring";
import type { VariablePorts } from "./ports.ts";

const REENCRYPTED_AT_ONCE = 128;
const REENCRYPTED_BYTES = 256 * 1024;

/**
 * Returns the associated data for the cipher, so that items that were copied to another path cannot be decrypted there.
 */
function contextOf({ namespace, path }: Variable | StoredVariable): string {
  return `variable ${path}@${namespace}`;
}

export async function encryptItems(cipher: Cipher, variable: Variable): Promise<Result<StoredVariable["encrypted"]>> {
  if (Object.keys(variable.items ?? {}).length === 0) return ok(null);
  return cipher.encrypt(Buffer.from(encodeValue(variable.items)), contextOf(variable));
}

export async function decryptVariable(cipher: Cipher, stored: StoredVariable): Promise<Result<Variable>> {
  if (!stored.encrypted) return ok(shownVariable(stored));
  const clear = await cipher.decrypt(stored.encrypted, contextOf(stored));
  if (clear.ok)
    return ok({ ...shownVariable(stored), items: JSON.parse(utf8Decode(clear.value)) as Variable["items"] });
  const { code, message, hint } = clear.failure;
  // Never pass on `not_found`, because templates would take status 404 to mean that the variable was deleted.
  return err(code === "not_found" ? "corrupt" : code, `${contextOf(stored)} cannot be decrypted: ${message}`, { hint });
}

/**
 * Re-encrypts with the active key every variable that is encrypted with `keyId`. If a variable changes in the meantime
 * and still uses the old key, a later batch picks it up again.
 */
export async function reencryptVariables(
  { store, cipher, propose }: VariablePorts,
  keyId: string,
): Promise<Result<void>> {
  while (store().variables.usesKey(keyId)) {
    const variables: StoredVariable[] = [];
    for (const stored of firstBatch(store().variables.encryptedWith(keyId))) {
      const clear = await decryptVariable(cipher, stored);
      const encrypted = clear.ok ? await encryptItems(cipher, clear.value) : clear;
      if (!encrypted.ok) return encrypted;
      if (encrypted.value?.keyId === keyId) return err("conflict", `key ${keyId} is still the active key`);
      variables.push({ ...stored, encrypted: encrypted.value });
    }
    const written = await propose({ name: "variablesReencrypt", payload: { variables } });
    if (!written.ok) return written;
  }
  return ok(undefined);
}

function firstBatch(variables: Iterable<StoredVariable>): StoredVariable[] {
  const batch: StoredVariable[] = [];
  let sizeBytes = 0;
  for (const variable of variables) {
    batch.push(variable);
    sizeBytes += variable.encrypted?.data.length ?? 0;
    if (batch.length === REENCRYPTED_AT_ONCE || sizeBytes >= REENCRYPTED_BYTES) break;
  }
  return batch;
}
