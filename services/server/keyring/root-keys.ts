import { err, ok, type Result, uuidFrom } from "#core/base";
import { RootKey, type SigningKey } from "#core/model";
import { empty } from "#core/schema";
import { newAesKey } from "./aes.ts";
import { KeyMaterial, newSigner } from "./material.ts";
import type { KeyringPorts } from "./ports.ts";

const WAITING_ROTATIONS_MAX = 8;

export interface Rotation {
  /** Whether all data is encrypted again with the new key. */
  readonly isFull?: boolean;
  /** The time at which the new key becomes active. 0 means immediately. */
  readonly publishTimeMs?: number;
}

export interface Rotated {
  readonly key: RootKey;
  readonly index: number;
}

/**
 * Creates and changes root keys. Writes run one at a time, so that a caller can see that another caller has already
 * made the write that it needs.
 */
export class RootKeys {
  readonly material: KeyMaterial;
  readonly #ports: KeyringPorts;
  #lastWrite: Promise<unknown> = Promise.resolve();
  #firstKey: Promise<Result<RootKey>> | undefined;
  #rotations = 0;

  constructor(ports: KeyringPorts) {
    this.#ports = ports;
    this.material = new KeyMaterial(ports.wrapper);
  }

  /** Returns the active key, and creates it if the region has none yet. */
  async active(): Promise<Result<RootKey>> {
    const { rootKeys } = this.#ports.store();
    if (rootKeys.active) return ok(rootKeys.active);
    // Callers share one attempt, because each attempt may take seconds if a key service does not answer.
    this.#firstKey ??= this.#inTurn(async () => {
      const { active } = this.#ports.store().rootKeys;
      if (active) return ok(active);
      const added = await this.#add({});
      return added.ok ? this.find(added.value.key.keyId) : added;
    }).finally(() => (this.#firstKey = undefined));
    return this.#firstKey;
  }

  find(keyId: string): Result<RootKey> {
    const key = this.#ports.store().rootKeys.get(keyId);
    if (key) return ok(key);
    return err("invalid", `root key ${keyId} has been removed`, {
      hint: "data that it encrypted must be written again",
    });
  }

  async rotate(rotation: Rotation): Promise<Result<Rotated>> {
    if (rotation.isFull && rotation.publishTimeMs)
      return err("invalid", "keyring cannot be prepublished and full rotated at the same time");
    const active = await this.active();
    if (!active.ok) return active;
    if (this.#rotations >= WAITING_ROTATIONS_MAX)
      return err("too_many", "too many rotations are in progress", { hint: "try again in a few seconds" });
    this.#rotations++;
    return this.#inTurn(() => this.#add(rotation)).finally(() => this.#rotations--);
  }

  /** Returns the signing key of a root key, and generates it if there is none yet. */
  async signerOf(key: RootKey): Promise<Result<SigningKey>> {
    if (key.signer) return ok(key.signer);
    const added = await this.#inTurn(() => this.#addSigner(key));
    const current = added.ok ? this.find(key.keyId) : added;
    return current.ok ? this.signerOf(current.value) : current;
  }

  /** Records that tokens depend on a key, unless `isRecorded` says that the key's record already covers this use. */
  async recordUse(
    key: RootKey,
    isRecorded: (key: RootKey) => boolean,
    use: Partial<Pick<RootKey, "signedUntilMs" | "signsFromIndex">>,
  ): Promise<Result<unknown>> {
    if (isRecorded(key)) return ok(undefined);
    const { keyId, signedUntilMs, signsFromIndex } = { ...key, ...use };
    return this.#inTurn<unknown>(async () => {
      const current = this.find(keyId);
      if (!current.ok || isRecorded(current.value)) return current;
      return this.#ports.propose({ name: "rootKeyUse", payload: { keyId, signedUntilMs, signsFromIndex } });
    });
  }

  /** Wraps a key with the active provider. The key itself stays the same, so no data is encrypted again. */
  async rewrap(key: RootKey): Promise<Result<unknown>> {
    const { keyId } = key;
    const clear = await this.material.dataKey(key);
    const wrapped = clear.ok ? await this.#ports.wrapper.wrap(clear.value, keyId) : clear;
    if (!wrapped.ok) return wrapped;
    const written = await this.#ports.propose({ name: "rootKeyRewrap", payload: { keyId, dataKey: wrapped.value } });
    const stored = written.ok ? this.find(keyId) : written;
    return stored.ok ? this.material.dataKey(stored.value) : stored;
  }

  async #add({ isFull = false, publishTimeMs = 0 }: Rotation): Promise<Result<Rotated>> {
    const { store, propose, wrapper, clock, random } = this.#ports;
    const [keyId, dataKey] = [uuidFrom(random), newAesKey()];
    const wrapped = await wrapper.wrap(dataKey, keyId);
    if (!wrapped.ok) return wrapped;
    const key = empty(RootKey, {
      keyId,
      algorithm: "aes256-gcm",
      state: publishTimeMs === 0 ? "active" : "prepublished",
      createTimeMs: clock.nowMs(),
      publishTimeMs,
      dataKey: wrapped.value,
      // The first key is created while the agent starts. To keep the start fast, its signing key is generated only when
      // it is needed.
      signer: store().rootKeys.active ? await newSigner(dataKey) : null,
    });
    const written = await propose({ name: "rootKeyAdd", payload: { key, isFull } });
    return written.ok ? ok({ key, index: written.value.index }) : written;
  }

  async #addSigner({ keyId }: RootKey): Promise<Result<unknown>> {
    const key = this.find(keyId);
    if (!key.ok || key.value.signer) return key;
    const dataKey = await this.material.dataKey(key.value);
    if (!dataKey.ok) return dataKey;
    return this.#ports.propose({ name: "rootKeySigner", payload: { keyId, signer: await newSigner(dataKey.value) } });
  }

  #inTurn<T>(write: () => Promise<Result<T>>): Promise<Result<T>> {
    const written = this.#lastWrite.then(write);
    this.#lastWrite = written.catch(() => undefined);
    return written;
  }
}
