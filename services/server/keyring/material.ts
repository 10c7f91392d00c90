import { createPrivateKey, generateKeyPair, type KeyObject } from "node:crypto";
import { promisify } from "node:util";
import { err, ok, type Result } from "#core/base";
import type { RootKey, SigningKey } from "#core/model";
import { seal, unseal } from "./aes.ts";
import type { KeyWrapper } from "./ports.ts";

const MODULUS_BITS = 2048;
const SIGNER_CONTEXT = "signing key";

/** Unwraps root keys when they are needed, and keeps them in memory for as long as the state refers to them. */
export class KeyMaterial {
  readonly #wrapper: KeyWrapper;
  readonly #dataKeys = new WeakMap<RootKey["dataKey"], Uint8Array>();
  readonly #pending = new Map<string, Promise<Result<Uint8Array>>>();
  readonly #privateKeys = new WeakMap<SigningKey, KeyObject>();

  constructor(wrapper: KeyWrapper) {
    this.#wrapper = wrapper;
  }

  async dataKey(key: RootKey): Promise<Result<Uint8Array>> {
    const known = this.#dataKeys.get(key.dataKey);
    return known ? ok(known) : this.unwrap(key);
  }

  /** Unwraps a key even if it is in memory, which verifies that it could still be read after a restart. */
  unwrap(key: RootKey): Promise<Result<Uint8Array>> {
    // Callers share one request, so that thousands of tasks do not flood a key service after a restart.
    const pending = this.#pending.get(key.keyId) ?? this.#unwrap(key).finally(() => this.#pending.delete(key.keyId));
    this.#pending.set(key.keyId, pending);
    return pending;
  }

  async #unwrap({ keyId, dataKey }: RootKey): Promise<Result<Uint8Array>> {
    const unwrapped = await this.#wrapper.unwrap(dataKey, keyId);
    if (!unwrapped.ok) {
      const { code, message, hint } = unwrapped.failure;
      return err(code, `root key ${keyId} cannot be read: ${message}`, { hint });
    }
    this.#dataKeys.set(dataKey, unwrapped.value);
    return unwrapped;
  }

  async privateKey(key: RootKey, signer: SigningKey): Promise<Result<KeyObject>> {
    const known = this.#privateKeys.get(signer);
    if (known) return ok(known);
    const dataKey = await this.dataKey(key);
    if (!dataKey.ok) return dataKey;
    const encoded = unseal(dataKey.value, signer.sealedPrivateKey, SIGNER_CONTEXT);
    if (!encoded)
      return err("corrupt", `the signing key of root key ${key.keyId} is damaged`, {
        hint: "replace it with `drover operator root keyring rotate -now`",
      });
    const privateKey = createPrivateKey({ key: encoded, format: "der", type: "pkcs8" });
    this.#privateKeys.set(signer, privateKey);
    return ok(privateKey);
  }
}

/** Generates an RSA key. That takes a tenth of a second or more, so it runs in Node's thread pool. */
export async function newSigner(dataKey: Uint8Array): Promise<SigningKey> {
  const { publicKey, privateKey } = await promisify(generateKeyPair)("rsa", { modulusLength: MODULUS_BITS });
  const { n: modulus = "", e: exponent = "" } = publicKey.export({ format: "jwk" });
  const encoded = privateKey.export({ format: "der", type: "pkcs8" });
  return { modulus, exponent, sealedPrivateKey: seal(dataKey, encoded, SIGNER_CONTEXT) };
}
