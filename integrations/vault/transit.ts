import { posix } from "node:path";
import { err, ok, type Result, toBase64, utf8Decode, utf8Encode } from "#core/base";
import type { WrappedKey } from "#core/model";
import type { VaultClient } from "./client.ts";

/** Wraps keys with a key that never leaves Vault's transit engine. */
export class TransitWrapper {
  readonly provider = "transit";
  readonly #client: VaultClient;
  readonly #keyPath: string;

  constructor(client: VaultClient, mountPath: string, keyName: string) {
    this.#client = client;
    this.#keyPath = posix.join(".", mountPath, keyName);
  }

  isCurrent({ provider, wrappingKeyId }: WrappedKey): boolean {
    return provider === this.provider && wrappingKeyId === this.#keyPath;
  }

  async wrap(key: Uint8Array, context: string): Promise<Result<WrappedKey>> {
    const sealed = await this.#call("encrypt", this.#keyPath, context, { plaintext: toBase64(key) });
    if (!sealed.ok) return sealed;
    return ok({ provider: this.provider, wrappingKeyId: this.#keyPath, data: utf8Encode(sealed.value) });
  }

  async unwrap({ wrappingKeyId, data }: WrappedKey, context: string): Promise<Result<Uint8Array>> {
    const clear = await this.#call("decrypt", wrappingKeyId, context, { ciphertext: utf8Decode(data) });
    return clear.ok ? ok(Buffer.from(clear.value, "base64")) : clear;
  }

  /**
   * Asks the transit engine to encrypt or decrypt. Every failure counts as temporary, even a missing key, because the
   * cause may just be a wrong address or namespace.
   */
  async #call(action: "encrypt" | "decrypt", keyPath: string, context: string, input: object): Promise<Result<string>> {
    const path = posix.join(posix.dirname(keyPath), action, posix.basename(keyPath));
    const body = { ...input, associated_data: toBase64(utf8Encode(context)) };
    const answer = await this.#client.call<{ data: Record<string, unknown> }>("POST", path, body);
    const hint = 'check address, namespace, mount_path and key_name in the block keyring "transit"';
    if (!answer.ok) return err("unavailable", answer.failure.message, { hint: answer.failure.hint ?? hint });
    const output = answer.value.data?.[action === "encrypt" ? "ciphertext" : "plaintext"];
    return typeof output === "string" ? ok(output) : err("unavailable", `${path} is not a transit engine`, { hint });
  }
}
