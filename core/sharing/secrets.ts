/** Finds the shared rows that were copied without their secrets, because a keyring could not be used at the time. */
import { compareBytes, slicesWithin } from "#core/base";
import type { SharedRow, StoredAuthMethod } from "#core/model";
import type { Store } from "#core/store";
import { readShared, sharedKey } from "./kinds.ts";

/** The maximum number of secrets in one message and in one log entry. */
export const SECRETS_AT_ONCE_MAX = 128;

/** Returns the keys of the rows that lack their secrets, in batches. An auth method may be large, so it goes alone. */
export function batchesWithoutSecrets({ tokens, signIn }: Store): (readonly string[])[] {
  const methods = [...signIn.methods.values()].filter(lacksSecret).map(({ name }) => [sharedKey("auth method", name)]);
  const keys = [...tokens.encryptedWith("")].flatMap(({ global, accessorId }) =>
    global ? sharedKey("token", accessorId) : [],
  );
  return [...methods, ...slicesWithin(keys, () => 1, SECRETS_AT_ONCE_MAX)];
}

/** The stored configuration has a placeholder for each secret. */
function lacksSecret({ config, encrypted }: StoredAuthMethod): boolean {
  const placeholders = [config?.oidcClientSecret, config?.oidcClientAssertion?.privateKey?.pemKey];
  return !encrypted && placeholders.some((placeholder) => placeholder?.reveal("disk"));
}

/** Says whether a row is exactly the one that this region has without its secret. Any other must come in a transfer. */
export function completesRow(store: Store, { key, content }: Pick<SharedRow, "key" | "content">): boolean {
  const own = readShared(store, key);
  return content.length > 0 && !own.encrypted?.keyId && compareBytes(own.content, content) === 0;
}
