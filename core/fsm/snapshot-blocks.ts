import { bulkCrc32c, concatBytes, failure, FailureError } from "#core/base";

/** The header of a block: the length of the content, and the number of the section. */
const HEADER_BYTES = 5;
const CHECKSUM_BYTES = 4;
/** The maximum size of a block. The limit detects a damaged length before memory is allocated for it. */
const BLOCK_BYTES_MAX = 64 * 1024 * 1024;

const checksumOf = bulkCrc32c();

export interface Block {
  readonly section: number;
  readonly content: Uint8Array;
}

export function block(section: number, content: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + content.length + CHECKSUM_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, content.length, true);
  bytes[HEADER_BYTES - 1] = section;
  bytes.set(content, HEADER_BYTES);
  view.setUint32(HEADER_BYTES + content.length, checksumOf(content, section, 0), true);
  return bytes;
}

/** Reads the blocks of a file that arrives in pieces of any length. A block is valid until the next one is read. */
export class BlockReader {
  #rest: Uint8Array = new Uint8Array(0);

  *push(piece: Uint8Array): Generator<Block> {
    // The piece may be a `Buffer`, whose `slice` would not copy what the readers of rows want to keep.
    const view = new Uint8Array(piece.buffer, piece.byteOffset, piece.length);
    const bytes = this.#rest.length === 0 ? view : concatBytes([this.#rest, view]);
    let at = 0;
    for (let end = blockEnd(bytes, at); end !== undefined && end <= bytes.length; end = blockEnd(bytes, at)) {
      yield checked(bytes.subarray(at, end));
      at = end;
    }
    // The caller may reuse the memory of its piece.
    this.#rest = bytes === view ? view.slice(at) : bytes.subarray(at);
  }

  finish(): void {
    if (this.#rest.length > 0) throw corrupt("the file ends in the middle of a block");
  }
}

/** Returns the offset at which the block that begins at `at` ends, or undefined if its header is not complete yet. */
function blockEnd(bytes: Uint8Array, at: number): number | undefined {
  if (bytes.length - at < HEADER_BYTES) return undefined;
  const length = new DataView(bytes.buffer, bytes.byteOffset + at).getUint32(0, true);
  if (length > BLOCK_BYTES_MAX) throw corrupt("a block has an impossible length");
  return at + HEADER_BYTES + length + CHECKSUM_BYTES;
}

function checked(bytes: Uint8Array): Block {
  const section = bytes[HEADER_BYTES - 1] as number;
  const content = bytes.subarray(HEADER_BYTES, bytes.length - CHECKSUM_BYTES);
  const checksum = new DataView(bytes.buffer, bytes.byteOffset + bytes.length - CHECKSUM_BYTES).getUint32(0, true);
  if (checksum !== checksumOf(content, section, 0))
    throw corrupt(`section ${section} is damaged: its checksum does not match`);
  return { section, content };
}

export function corrupt(message: string): FailureError {
  return new FailureError(failure("corrupt", message));
}
