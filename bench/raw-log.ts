import { closeSync, fdatasyncSync, openSync, writeSync } from "node:fs";

const BYTES = 64 * 1024 * 1024;
/** The file is filled in writes of the same size as the real log uses, because that affects the cost of later syncs. */
const CHUNK = Buffer.alloc(64 * 1024, 1);

/**
 * A simple log with which the real one is compared. It has one preallocated file and one writer for all clients. The
 * writer copies all pending entries into one buffer, writes and syncs it, and then answers each client. It has no
 * format, no checksums and no recovery.
 */
export class RawLog {
  readonly #descriptor: number;
  readonly #buffer: Buffer;
  readonly #entryBytes: number;
  #waiting: (() => void)[] = [];
  #offset = 0;

  constructor(path: string, entryBytes: number, outstandingMax: number) {
    this.#entryBytes = entryBytes;
    this.#buffer = Buffer.alloc(entryBytes * outstandingMax);
    this.#descriptor = openSync(path, "w");
    for (let offset = 0; offset < BYTES; offset += CHUNK.length)
      writeSync(this.#descriptor, CHUNK, 0, CHUNK.length, offset);
    fdatasyncSync(this.#descriptor);
  }

  /** Returns the entries written per second. */
  async run(outstanding: number, sliceMs: number): Promise<number> {
    const entry = new Uint8Array(this.#entryBytes).fill(7);
    const startMs = performance.now();
    let entries = 0;
    const client = async (): Promise<void> => {
      while (performance.now() - startMs < sliceMs) {
        await this.#append(entry);
        entries++;
      }
    };
    await Promise.all(Array.from({ length: outstanding }, client));
    return (entries * 1000) / (performance.now() - startMs);
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  write(bytes: Uint8Array): void {
    if (this.#offset + bytes.length > BYTES) this.#offset = 0;
    this.#offset += writeSync(this.#descriptor, bytes, 0, bytes.length, this.#offset);
  }

  sync(): void {
    fdatasyncSync(this.#descriptor);
  }

  /** Makes a batch durable, and then calls `answer`. The memory of `batch` is reused for the next one. */
  protected commit(batch: Uint8Array, answer: () => void): void {
    this.write(batch);
    this.sync();
    answer();
  }

  #append(entry: Uint8Array): Promise<void> {
    return new Promise((resolve) => {
      this.#buffer.set(entry, this.#waiting.length * this.#entryBytes);
      if (this.#waiting.push(resolve) === 1) setImmediate(() => this.#commitWaiting());
    });
  }

  #commitWaiting(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.commit(this.#buffer.subarray(0, waiting.length * this.#entryBytes), () => {
      for (const resolve of waiting) resolve();
    });
  }
}
