import { crc32c, utf8Encode } from "#core/base";
import { ByteView } from "./bytes.ts";
import { type Disk, type LogIdentity, SLOTS_NAME } from "./disk.ts";
import { HARD_STATE_BYTES, readHardState, type StoredHardState, writeHardState } from "./hard-state.ts";
import { readAttested, writeAttested } from "./batch.ts";
import type { Attested } from "./segment.ts";

/**
 * A copy of the hard state and of the log's position, outside the log. There are two slots in two separate 4 KiB
 * blocks, which are written in turn, so that a torn write leaves the other slot intact.
 */
export interface Slot {
  readonly hardState: StoredHardState;
  /** The place up to which the log was durable when this slot was written. */
  readonly durable: Attested;
  /** The segment that was being written. Its file exists on disk. */
  readonly activeSequence: number;
}

/** The distance between the slots. A slot fills only the beginning of its block. */
export const SLOT_BYTES = 4096;
const DURABLE_AT = 8 + HARD_STATE_BYTES;
const CHECKSUM_AT = DURABLE_AT + 32;
const CONTENT_BYTES = CHECKSUM_AT + 4;

function seedOf(identity: LogIdentity): number {
  return crc32c(utf8Encode(`${identity.clusterId}/${identity.serverId}/slots`));
}

/** Encodes slots into the same buffer again and again, because one is written after almost every sync. */
export class SlotEncoder {
  readonly #view = new ByteView(new Uint8Array(SLOT_BYTES));
  readonly #seed: number;
  #encodedState: StoredHardState | undefined = undefined;

  constructor(identity: LogIdentity) {
    this.#seed = seedOf(identity);
  }

  /** The result is valid until the next call. */
  encode({ activeSequence, hardState, durable }: Slot): Uint8Array {
    const view = this.#view;
    view.setU64(0, activeSequence);
    if (hardState !== this.#encodedState) writeHardState(view, 8, hardState);
    this.#encodedState = hardState;
    writeAttested(view, DURABLE_AT, durable);
    view.setU32(CHECKSUM_AT, view.crc32c(this.#seed, 0, CHECKSUM_AT));
    return view.bytes;
  }
}

export function decodeSlot(bytes: Uint8Array, identity: LogIdentity): Slot | undefined {
  if (bytes.length < CONTENT_BYTES) return undefined;
  const view = new ByteView(bytes);
  if (view.u32(CHECKSUM_AT) !== crc32c(bytes, seedOf(identity), 0, CHECKSUM_AT)) return undefined;
  const activeSequence = view.u64(0);
  const hardState = readHardState(view, 8);
  const durable = readAttested(view, DURABLE_AT);
  if (activeSequence === undefined || hardState === undefined || durable === undefined) return undefined;
  return { activeSequence, hardState, durable };
}

export function readSlots(disk: Disk, identity: LogIdentity): (Slot | undefined)[] {
  if (disk.size(SLOTS_NAME) === undefined) return [undefined, undefined];
  return [0, SLOT_BYTES].map((offset) => decodeSlot(disk.read(SLOTS_NAME, offset, CONTENT_BYTES), identity));
}
