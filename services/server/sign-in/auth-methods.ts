import { assert, err, ok, type Result, uuidFrom } from "#core/base";
import type { AuthMethod, BindingRule, StoredAuthMethod } from "#core/model";
import { checkAuthMethod, checkBindingRule, completedMethod, completedRule } from "#core/sign-in";
import type { KeyUser } from "#server/keyring";
import { contentHash } from "#server/tokens";
import { checkKeyMaterial } from "./key-material.ts";
import type { SignInPorts } from "./ports.ts";
import { restoreSecrets, sealMethod } from "./secrets.ts";

type Written = ReturnType<SignInPorts["propose"]>;

/** Writes auth methods and their binding rules. */
export class AuthMethods implements KeyUser {
  readonly #ports: SignInPorts;

  constructor(ports: SignInPorts) {
    this.#ports = ports;
  }

  async put(sent: AuthMethod): Promise<Result<AuthMethod>> {
    const { store, propose, ttl } = this.#ports;
    const known = store().signIn.methods.get(sent.name);
    const method = completedMethod(sent, known);
    const sealed = checkAuthMethod(method, ttl) ?? (await this.#seal(method, known));
    if (!sealed.ok) return sealed;
    const written = await propose({ name: "authMethodPut", payload: { ...sealed.value, hash: hashOf(sealed.value) } });
    return written.ok ? stillStored(store().signIn.methods.get(sent.name)) : written;
  }

  delete(name: string): Written {
    return this.#ports.propose({ name: "authMethodDelete", payload: { name } });
  }

  /** Updates a binding rule, or creates one if `sent` has no id. */
  async putRule(sent: BindingRule): Promise<Result<BindingRule>> {
    const { store, propose, random } = this.#ports;
    const completed = completedRule(sent, store().signIn.rules.get(sent.id));
    const { description, authMethod, selector, bindType, bindName } = completed;
    const hash = contentHash(description, authMethod, selector, bindType, bindName);
    const rule = { ...completed, id: sent.id || uuidFrom(random), hash };
    const written =
      checkBindingRule(store(), rule) ??
      (await propose({ name: "bindingRulePut", payload: { rule, isNew: sent.id === "" } }));
    return written.ok ? stillStored(store().signIn.rules.get(rule.id)) : written;
  }

  deleteRule(id: string): Written {
    return this.#ports.propose({ name: "bindingRuleDelete", payload: { id } });
  }

  usesKey(keyId: string): boolean {
    return this.#ports.store().signIn.encryptedWith(keyId).length > 0;
  }

  async reencrypt(keyId: string): Promise<Result<void>> {
    const { store, keyring, propose } = this.#ports;
    for (const method of store().signIn.encryptedWith(keyId)) {
      const config = await restoreSecrets(keyring, method.config, method);
      const sealed = config.ok ? await sealMethod(keyring, { ...method, config: config.value }) : config;
      const written = sealed.ok ? await propose({ name: "authMethodReencrypt", payload: sealed.value }) : sealed;
      if (!written.ok) return written;
    }
    return ok(undefined);
  }

  async #seal(method: AuthMethod, known: StoredAuthMethod | undefined): Promise<Result<StoredAuthMethod>> {
    assert(method.config !== null, "a checked method has a configuration");
    const restored = await restoreSecrets(this.#ports.keyring, method.config, known);
    const config = restored.ok ? await checkKeyMaterial(restored.value) : restored;
    return config.ok ? sealMethod(this.#ports.keyring, { ...method, config: config.value }) : config;
  }
}

/** Hashes an auth method. Anybody may read the hash, so only the encrypted form of the secrets goes into it. */
function hashOf(method: StoredAuthMethod): Uint8Array {
  const { name, type, tokenLocality, tokenNameFormat, maxTokenTtl, config, encrypted } = method;
  return contentHash(name, type, tokenLocality, tokenNameFormat, maxTokenTtl, method.default, config, encrypted);
}

function stillStored<T>(row: T | undefined): Result<T> {
  return row ? ok(row) : err("conflict", "another request deleted the object immediately after this write");
}
