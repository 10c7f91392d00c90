import type { RootKey } from "#core/model";
import type { RowChange } from "./change.ts";

/** The root keys of a region. There are few of them, so every write replaces the list. */
export class RootKeyTable {
  readonly #note: (change: RowChange) => void;
  #keys: readonly RootKey[] = [];

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  /** All keys, the oldest first. */
  get all(): readonly RootKey[] {
    return this.#keys;
  }

  get active(): RootKey | undefined {
    return this.#keys.findLast(({ state }) => state === "active");
  }

  get(keyId: string): RootKey | undefined {
    return this.#keys.find((key) => key.keyId === keyId);
  }

  /** Returns the key that was active at an index of the log. If that key is gone, returns the next one that was active. */
  activeAt(index: number): RootKey | undefined {
    return this.#keys.find((key) => key.state === "active" || key.retireIndex > index);
  }

  put(key: RootKey): void {
    const others = this.#keys.filter(({ keyId }) => keyId !== key.keyId);
    this.#keys = [...others, key].toSorted((left, right) => left.createIndex - right.createIndex);
    this.#note({ table: "root_keys", id: key.keyId, namespace: "", kind: "upsert" });
  }

  delete(keyId: string): void {
    this.#keys = this.#keys.filter((key) => key.keyId !== keyId);
    this.#note({ table: "root_keys", id: keyId, namespace: "", kind: "delete" });
  }
}
