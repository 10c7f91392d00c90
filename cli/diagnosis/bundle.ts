import { appendFileSync, createReadStream, createWriteStream, mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { pack } from "tar-stream";
import { failureOf } from "#core/base";
import { redactText } from "./redact.ts";

const FILE_BYTES_MAX = 256 * 1024 * 1024;

/** The folder of a debug bundle. All text passes through `redactText` before it is written. */
export class Bundle {
  readonly folder: string;
  /** The reason for each file that is missing or incomplete. */
  readonly problems = new Map<string, string>();
  readonly #secrets: readonly string[];
  readonly #sizes = new Map<string, number>();

  constructor(folder: string, secrets: readonly string[]) {
    this.folder = folder;
    this.#secrets = secrets;
  }

  get files(): string[] {
    return [...this.#sizes.keys()].toSorted();
  }

  append(name: string, text: string): void {
    const bytes = Buffer.from(redactText(text, this.#secrets));
    const size = (this.#sizes.get(name) ?? 0) + bytes.length;
    if (size > FILE_BYTES_MAX) return void this.problems.set(name, `it would exceed ${FILE_BYTES_MAX} bytes`);
    try {
      const path = join(this.folder, name);
      mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      appendFileSync(path, bytes, { mode: 0o600 });
      this.#sizes.set(name, size);
    } catch (error) {
      this.problems.set(name, failureOf(error).message);
    }
  }

  /** Writes the files to a new archive, inside a folder called `root`. */
  async archive(path: string, root: string): Promise<void> {
    const tar = pack();
    const addFiles = async (): Promise<void> => {
      for (const [name, size] of this.#sizes) {
        const content = createReadStream(join(this.folder, name), { end: Math.max(0, size - 1) });
        await pipeline(content, tar.entry({ name: `${root}/${name}`, size, mode: 0o600 }));
      }
      tar.finalize();
    };
    await Promise.all([pipeline(tar, createGzip(), createWriteStream(path, { flags: "wx", mode: 0o600 })), addFiles()]);
  }
}
