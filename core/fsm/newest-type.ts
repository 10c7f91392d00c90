import { failure, FailureError } from "#core/base";
import type { FrozenStore, Store } from "#core/store";
import { type ByteReader, ByteWriter } from "#core/wire";
import { commandTypes } from "./commands.ts";
import { block } from "./snapshot-blocks.ts";

/**
 * The section of a snapshot that names the newest type of entry in its history. An older version stops at such an entry
 * in the log. Without this section, it would accept a snapshot that has replaced the entry, and drop the fields that it
 * does not know. Release 0.1.0 refuses the section itself.
 */
export const NEWEST_TYPE = 180;

export function* newestTypeBlocks({ newestEntryType }: FrozenStore): Generator<Uint8Array> {
  if (newestEntryType === 0) return;
  const writer = new ByteWriter();
  writer.uint(newestEntryType);
  yield block(NEWEST_TYPE, writer.finish());
}

export function readNewestType(store: Store, reader: ByteReader): readonly [type: string, count: number] {
  const type = reader.uint();
  if (Object.values(commandTypes).every(({ number }) => number !== type))
    throw new FailureError(failure("not_built", `a newer version has written log entries of the unknown type ${type}`));
  store.newestEntryType = type;
  return ["NewestEntryType", 1];
}
