import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { err, failureOf, ok, orThrow, type Result, toBase64 } from "#core/base";
import { KeyRing } from "#core/gossip";

const GOSSIP_KEYS_MAX = 16;

export type GossipKeyChange = "install" | "use" | "remove";

/** The gossip keys. They are kept in a file and not in the state, because a server needs them before it can join. */
export class GossipKeys {
  readonly #path: string;
  #keys: readonly Uint8Array[];

  private constructor(path: string, keys: readonly Uint8Array[]) {
    this.#path = path;
    this.#keys = keys;
  }

  /** Loads the keys. The file takes precedence over the configured key, which may have been replaced since. */
  static open(path: string, configured: string | undefined): Result<GossipKeys> {
    const isStored = existsSync(path);
    try {
      const ring = new KeyRing(undefined, []);
      const texts = isStored ? (JSON.parse(readFileSync(path, "utf8")) as string[]) : [configured];
      for (const text of texts) if (text) orThrow(ring.install(orThrow(parseGossipKey(text))));
      return ok(new GossipKeys(path, ring.keys));
    } catch (error) {
      // The message of a syntax error is left out, because it would quote the keys.
      const reason = error instanceof SyntaxError ? "the file is not JSON" : failureOf(error).message;
      if (isStored)
        return err("corrupt", `${path}: ${reason}`, { hint: "remove the file to use server.encrypt again" });
      return err("invalid", `server.encrypt: ${reason}`, {
        hint: "create a key with `drover operator gossip keyring generate`",
      });
    }
  }

  /** The primary key is first. */
  get keys(): readonly Uint8Array[] {
    return this.#keys;
  }

  /** Returns the keys in base64, the primary key first. */
  list(): Result<string[]> {
    return this.#keys.length === 0 ? notEnabled() : ok(this.#keys.map(toBase64));
  }

  change(change: GossipKeyChange, key: Uint8Array): Result<undefined> {
    if (this.#keys.length === 0) return notEnabled();
    const ring = new KeyRing(undefined, this.#keys);
    const changed = ring[change](key);
    if (!changed.ok) return changed;
    if (ring.keys.length > GOSSIP_KEYS_MAX)
      return err("too_many", `there are ${GOSSIP_KEYS_MAX} keys; remove one first`);
    try {
      replaceFile(this.#path, JSON.stringify(ring.keys.map(toBase64)));
    } catch (error) {
      return err("io", `cannot write ${this.#path}: ${failureOf(error).message}`);
    }
    this.#keys = ring.keys;
    return changed;
  }
}

export function parseGossipKey(text: string): Result<Uint8Array> {
  const valid = /^(?:[a-z0-9+/]{4}){0,64}(?:[a-z0-9+/]{2}==|[a-z0-9+/]{3}=)?/i.exec(text)?.[0] ?? "";
  return valid === text
    ? ok(Buffer.from(text, "base64"))
    : err("invalid", `illegal base64 data at input byte ${valid.length}`);
}

function notEnabled(): Result<never> {
  return err("invalid", "this server has no gossip keys; set server.encrypt");
}

/** Replaces a file atomically, and returns once the change is durable. */
export function replaceFile(path: string, text: string): void {
  writeFileSync(`${path}.tmp`, text, { mode: 0o600, flush: true });
  renameSync(`${path}.tmp`, path);
  const folder = openSync(dirname(path), "r");
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}
