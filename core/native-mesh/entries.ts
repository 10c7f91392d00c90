import { type Store, type WatchKey, watchKey } from "#core/store";
import type { EntryKind, EntryOf, MeshEntry } from "./entry.ts";

/** Copying this many characters of an entry counts as much as one look-up. */
const LENGTH_PER_LOOK_UP = 256;

/**
 * Reads the configuration entries of one namespace. It remembers which ones were read, so that a blocking query can
 * wait for them to change.
 */
export class Entries {
  readonly namespace: string;
  readonly #store: Store;
  readonly #read = new Map<string, MeshEntry | undefined>();
  #lookUps = 0;

  constructor(store: Store, namespace: string) {
    this.#store = store;
    this.namespace = namespace;
  }

  /** A measure of the work that was done: the calls of `get`, and what `countCopy` has added. */
  get lookUps(): number {
    return this.#lookUps;
  }

  get watchKeys(): WatchKey[] {
    return [...this.#read.keys()].map((id) => watchKey.row("mesh_entries", id, this.namespace));
  }

  get<K extends EntryKind>(kind: K, name: string): EntryOf<K> | undefined {
    this.#lookUps++;
    const id = `${kind}/${name}`;
    if (!this.#read.has(id)) {
      const stored = this.#store.mesh.entry(this.namespace, kind, name);
      this.#read.set(id, stored && (JSON.parse(stored.json) as MeshEntry));
    }
    return this.#read.get(id) as EntryOf<K> | undefined;
  }

  /** Counts the work of copying a part of an entry. A chain may repeat one large part thousands of times. */
  countCopy(part: object | undefined): void {
    if (part) this.#lookUps += Math.floor(JSON.stringify(part).length / LENGTH_PER_LOOK_UP);
  }

  /** Makes `get` behave as if an entry had been written, or deleted if `entry` is undefined. The store is unchanged. */
  assume(kind: EntryKind, name: string, entry: MeshEntry | undefined): void {
    this.#read.set(`${kind}/${name}`, entry);
  }

  protocolOf(service: string): string {
    const own = this.get("service-defaults", service)?.Protocol;
    return own ?? this.get("proxy-defaults", "global")?.Config?.protocol ?? "tcp";
  }
}
