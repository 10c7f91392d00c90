import { err, ok, type Result } from "#core/base";
import { randomNonces, seal, unseal } from "./aes.ts";
import type { Cipher, Encrypted, KeyUser } from "./cipher.ts";
import type { KeyringPorts } from "./ports.ts";
import { RootKeys, type Rotated, type Rotation } from "./root-keys.ts";
import { Upkeep, type UpkeepRules } from "./upkeep.ts";

/** The keyring of the region, as the other parts of the server use it. */
export class Keyring implements Cipher {
  readonly #nonces = randomNonces();
  readonly keys: RootKeys;
  readonly #ports: KeyringPorts;
  readonly #upkeep: Upkeep;

  constructor(ports: KeyringPorts, rules: UpkeepRules) {
    this.#ports = ports;
    this.keys = new RootKeys(ports);
    this.#upkeep = new Upkeep(ports, this.keys, rules);
  }

  addUser(user: KeyUser): void {
    this.#upkeep.users.push(user);
  }

  lead(isLeader: boolean): void {
    this.#upkeep.lead(isLeader);
  }

  /** Resolves when the leader has done everything for the keyring that is due now. */
  maintain(): Promise<void> {
    return this.#upkeep.run();
  }

  async encrypt(clear: Uint8Array, context: string): Promise<Result<Encrypted>> {
    const key = await this.keys.active();
    if (!key.ok) return key;
    const dataKey = await this.keys.material.dataKey(key.value);
    if (!dataKey.ok) return dataKey;
    return ok({ keyId: key.value.keyId, data: seal(dataKey.value, clear, context, this.#nonces.next().value) });
  }

  async decrypt({ keyId, data }: Encrypted, context: string): Promise<Result<Uint8Array>> {
    const key = this.keys.find(keyId);
    const dataKey = key.ok ? await this.keys.material.dataKey(key.value) : key;
    if (!dataKey.ok) return dataKey;
    const clear = unseal(dataKey.value, data, context);
    if (clear) return ok(clear);
    return err("corrupt", `the data that root key ${keyId} encrypted is damaged`, { hint: "write it again" });
  }

  /**
   * Generates the missing signing keys before the public keys are served. A verifier may cache the list, and would then
   * reject the tokens of a key that is generated later.
   */
  async preparePublicKeys(): Promise<Result<unknown>> {
    const active = await this.keys.active();
    if (!active.ok) return active;
    // Failures are ignored, because an unreadable key signs nothing and must not keep the others from being served.
    for (const key of this.#ports.store().rootKeys.all) await this.keys.signerOf(key);
    return ok(undefined);
  }

  async rotate(rotation: Rotation): Promise<Result<Rotated>> {
    const rotated = await this.keys.rotate(rotation);
    if (rotated.ok) void this.maintain();
    return rotated;
  }

  remove(keyId: string, isForced: boolean): Promise<Result<{ readonly index: number }>> {
    return this.#ports.propose({ name: "rootKeyRemove", payload: { keyId, isForced } });
  }
}
