import { createHash } from "node:crypto";
import { mkdir, open, readdir, readFile, rename, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { err, failureOf, ok, type Result } from "#core/base";
import type { WrappedKey } from "#core/model";
import { KEY_LENGTH, newAesKey, seal, unseal } from "./aes.ts";
import type { KeyWrapper } from "./ports.ts";

const SUFFIX = ".key";
const RECOVERY =
  "restore the file from a backup; no restart is needed. Without a backup, write the affected variables again " +
  "and run `drover operator root keyring remove -force KEY`";

/**
 * Wraps root keys with a key in a file. The file is named after the fingerprint of its key. This makes damage
 * detectable, and lets a restored file coexist with the one that has replaced it.
 */
export class FileWrapper implements KeyWrapper {
  readonly provider = "aead";
  readonly #folder: string;
  #lastStore: Promise<unknown> = Promise.resolve();

  constructor(folder: string) {
    this.#folder = folder;
  }

  isCurrent({ provider }: WrappedKey): boolean {
    return provider === this.provider;
  }

  async wrap(key: Uint8Array, context: string): Promise<Result<WrappedKey>> {
    const stored = await this.#store(async () => (await this.#findIntact()) ?? this.#write(newAesKey()));
    if (!stored.ok) return stored;
    const wrappingKey = stored.value;
    return ok({
      provider: this.provider,
      wrappingKeyId: fingerprint(wrappingKey),
      data: seal(wrappingKey, key, context),
    });
  }

  async unwrap({ wrappingKeyId, data }: WrappedKey, context: string): Promise<Result<Uint8Array>> {
    const wrappingKey = await this.#read(wrappingKeyId);
    if (!wrappingKey.ok) return wrappingKey;
    const key = unseal(wrappingKey.value, data, context);
    return key ? ok(key) : lost(this.#pathOf(wrappingKeyId), "cannot decrypt the root key");
  }

  /** Returns a wrapping key in Base64, for another server. */
  async exportKey(id: string): Promise<Result<string>> {
    const key = await this.#read(basename(id));
    return key.ok ? ok(Buffer.from(key.value).toString("base64")) : key;
  }

  /** Stores a wrapping key of another server. Resolves with its id once it is on disk. */
  async importKey(encoded: string): Promise<Result<string>> {
    const key = Buffer.from(encoded, "base64");
    if (key.length !== KEY_LENGTH) return err("bad_request", `a wrapping key must have ${KEY_LENGTH} bytes`);
    const id = fingerprint(key);
    const stored = await this.#store(async () => ((await this.#read(id)).ok ? key : this.#write(key)));
    return stored.ok ? ok(id) : stored;
  }

  /**
   * Makes the file of a key durable. Calls run one at a time, because several servers may send the same key at once.
   */
  #store(findOrWrite: () => Promise<Uint8Array>): Promise<Result<Uint8Array>> {
    const stored = this.#lastStore
      .then(async () => {
        await mkdir(this.#folder, { recursive: true, mode: 0o700 });
        const key = await findOrWrite();
        // An existing file is synced too, because the agent that wrote it may have been killed before this step.
        await Promise.all([this.#pathOf(fingerprint(key)), this.#folder, dirname(this.#folder)].map(sync));
        return ok(key);
      })
      .catch((error: unknown) =>
        err("io", `cannot store the wrapping key in ${this.#folder}: ${failureOf(error).message}`, {
          hint: "make sure that the agent may write there and that the disk has room",
        }),
      );
    this.#lastStore = stored;
    return stored;
  }

  async #findIntact(): Promise<Uint8Array | undefined> {
    for (const name of (await readdir(this.#folder)).toSorted()) {
      const key = await this.#read(basename(name, SUFFIX));
      if (key.ok) return key.value;
    }
    return undefined;
  }

  async #write(key: Uint8Array): Promise<Uint8Array> {
    const temporary = join(this.#folder, `${fingerprint(key)}.tmp`);
    await writeFile(temporary, `${Buffer.from(key).toString("base64")}\n`, { mode: 0o600 });
    await rename(temporary, this.#pathOf(fingerprint(key)));
    return key;
  }

  async #read(id: string): Promise<Result<Uint8Array>> {
    const path = this.#pathOf(id);
    try {
      const key = Buffer.from(await readFile(path, "utf8"), "base64");
      return fingerprint(key) === id ? ok(key) : lost(path, "is damaged");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return lost(path, "is missing");
      return err("io", `cannot read the wrapping key ${path}: ${failureOf(error).message}`, {
        hint: "make sure that the agent may read the file",
      });
    }
  }

  #pathOf(id: string): string {
    return join(this.#folder, id + SUFFIX);
  }
}

function fingerprint(key: Uint8Array): string {
  return createHash("sha256").update(key).digest("hex").slice(0, 16);
}

function lost(path: string, problem: string): Result<never> {
  return err("corrupt", `the wrapping key ${path} ${problem}`, { hint: RECOVERY });
}

async function sync(path: string): Promise<void> {
  const file = await open(path, "r");
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
