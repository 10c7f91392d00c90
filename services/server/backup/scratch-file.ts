import { createHash, randomUUID } from "node:crypto";
import { appendFileSync } from "node:fs";
import { type FileHandle, open, rm } from "node:fs/promises";
import { join } from "node:path";

const READ_BYTES = 256 * 1024;

export type Pieces = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** A temporary file that has no name, so that its space is freed even if the agent is killed. */
export class ScratchFile implements AsyncDisposable {
  readonly #handle: FileHandle | undefined;
  /** The content, if there is no handle. The pieces are copies, because callers may reuse their buffers. */
  readonly #pieces: Uint8Array[] = [];
  readonly #hash = createHash("sha256");
  #bytes = 0;

  private constructor(handle?: FileHandle) {
    this.#handle = handle;
  }

  static async create(folder: string): Promise<ScratchFile> {
    const path = join(folder, `${randomUUID()}.tmp`);
    const handle = await open(path, "wx+", 0o600);
    await rm(path);
    return new ScratchFile(handle);
  }

  static inMemory(this: void): ScratchFile {
    return new ScratchFile();
  }

  get bytes(): number {
    return this.#bytes;
  }

  sha256(encoding: "hex" | "base64"): string {
    return this.#hash.copy().digest(encoding);
  }

  async append(pieces: Pieces): Promise<void> {
    for await (const piece of pieces) {
      this.#hash.update(piece);
      this.#bytes += piece.length;
      if (this.#handle) await this.#handle.appendFile(piece);
      else this.#pieces.push(Buffer.from(piece));
    }
  }

  appendNow(piece: Uint8Array): void {
    this.#hash.update(piece);
    this.#bytes += piece.length;
    if (this.#handle) appendFileSync(this.#handle.fd, piece);
    else this.#pieces.push(Buffer.from(piece));
  }

  async *read(): AsyncGenerator<Uint8Array> {
    if (!this.#handle) return yield* this.#pieces;
    for (let offset = 0; offset < this.#bytes; offset += READ_BYTES) {
      const { buffer, bytesRead } = await this.#handle.read(Buffer.alloc(READ_BYTES), 0, READ_BYTES, offset);
      yield buffer.subarray(0, bytesRead);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#handle?.close();
  }
}
