import { read } from "node:fs";
import { promisify } from "node:util";

export type Chunks = AsyncIterable<Uint8Array>;

export interface Progress {
  bytes: number;
}

const CHUNK_BYTES = 128 * 1024;
const readAt = promisify(read);

/** Reads an open file from its beginning, and leaves it open. */
export async function* chunksOf(file: number): Chunks {
  for (let position = 0; ; ) {
    const { bytesRead, buffer } = await readAt(file, Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

/** Counts bytes, and fails when there are more than a setting of the client allows. */
export async function* limited(chunks: Chunks, count: Progress, bytesMax: number, setting: string): Chunks {
  for await (const chunk of chunks) {
    count.bytes += chunk.length;
    if (bytesMax > 0 && count.bytes > bytesMax) throw overLimit(`${bytesMax} bytes`, setting);
    yield chunk;
  }
}

export function overLimit(amount: string, setting: string): Error {
  return new Error(`the artifact has more than ${amount}; the client's setting ${setting} can raise this limit`);
}

export async function textOf(chunks: Chunks, bytesMax: number, what: string): Promise<string> {
  const parts: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of chunks) {
    length += chunk.length;
    if (length > bytesMax) throw new Error(`${what} is longer than ${bytesMax} bytes`);
    parts.push(chunk);
  }
  return Buffer.concat(parts).toString();
}
