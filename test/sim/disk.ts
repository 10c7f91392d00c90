import type { Random } from "#core/base";
import type { Disk } from "#core/log";

/** A disk operation that can be made to fail. */
export type DiskOperation = "read" | "write" | "sync" | "rename" | "remove" | "sync-folder";

/** The error of a disk operation that was made to fail. The program under test must then stop for good. */
export class DiskFault extends Error {
  override readonly name = "DiskFault";
  readonly code: "EIO" | "ENOSPC";

  constructor(code: DiskFault["code"]) {
    super(`${code}: injected`);
    this.code = code;
  }
}

interface PendingWrite {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/**
 * A file with its content as programs see it, its content on the medium, and the writes that are not on the medium yet.
 */
class Inode {
  live = new Uint8Array(0);
  liveLength = 0;
  synced = new Uint8Array(0);
  syncedLength = 0;
  pending: PendingWrite[] = [];
}

type NameChange =
  | { readonly type: "create"; readonly name: string; readonly inode: Inode }
  | { readonly type: "rename"; readonly from: string; readonly to: string }
  | { readonly type: "remove"; readonly name: string };

export const SECTOR_BYTES = 512;

/**
 * A simulated disk that guarantees no more than a real one. A crash can lose a write unless its file was synced, and a
 * directory entry unless its folder was synced. Any subset of the unsynced sectors may survive.
 */
export class SimulatedDisk implements Disk {
  readonly #names = new Map<string, Inode>();
  readonly #durableNames = new Map<string, Inode>();
  #nameChanges: NameChange[] = [];
  /**
   * A hook that is called before each operation. If it throws, the operation fails. `growth` is the number of bytes by
   * which a write makes its file longer.
   */
  onOperation: (operation: DiskOperation, name: string, growth: number) => void = () => {};

  list(): readonly string[] {
    return [...this.#names.keys()].sort();
  }

  size(name: string): number | undefined {
    return this.#names.get(name)?.liveLength;
  }

  read(name: string, offset: number, length: number): Uint8Array {
    this.onOperation("read", name, 0);
    return this.peek(name, offset, length);
  }

  /** Reads like `read`, but never fails because of a fault. */
  peek(name: string, offset: number, length: number): Uint8Array {
    const inode = this.#inode(name);
    return inode.live.slice(Math.min(offset, inode.liveLength), Math.min(offset + length, inode.liveLength));
  }

  write(name: string, offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    try {
      this.onOperation("write", name, Math.max(0, end - (this.size(name) ?? 0)));
    } catch (error) {
      // A failed write still stores the first half of its bytes.
      this.#put(name, offset, bytes.subarray(0, bytes.length >> 1));
      throw error;
    }
    this.#put(name, offset, bytes);
  }

  #put(name: string, offset: number, bytes: Uint8Array): void {
    const inode = this.#names.get(name) ?? this.#create(name);
    const write = { offset, bytes: bytes.slice() };
    inode.pending.push(write);
    inode.liveLength = Math.max(inode.liveLength, offset + bytes.length);
    inode.live = put(inode.live, write);
  }

  sync(name: string): void {
    const inode = this.#inode(name);
    try {
      this.onOperation("sync", name, 0);
    } catch (error) {
      // After a failed sync, the kernel marks the pages as clean. They can be read, but are never written again.
      inode.pending = [];
      throw error;
    }
    for (const write of inode.pending) settle(inode, write);
    inode.pending = [];
  }

  rename(from: string, to: string): void {
    this.onOperation("rename", from, 0);
    this.#change({ type: "rename", from, to });
  }

  remove(name: string): void {
    this.onOperation("remove", name, 0);
    this.#change({ type: "remove", name });
  }

  syncFolder(): void {
    this.onOperation("sync-folder", "", 0);
    for (const change of this.#nameChanges) applyChange(this.#durableNames, change);
    this.#nameChanges = [];
  }

  /** Simulates a power failure. A random part of the unsynced writes survives. */
  crash(random: Random): void {
    this.onOperation = () => {};
    for (const change of this.#nameChanges.slice(0, random.below(this.#nameChanges.length + 1)))
      applyChange(this.#durableNames, change);
    this.#nameChanges = [];
    this.#names.clear();
    for (const [name, inode] of this.#durableNames) {
      loseUnsynced(inode, random);
      this.#names.set(name, inode);
    }
  }

  /** Simulates the death of the process only. Everything that was written is still there. */
  kill(): void {
    this.onOperation = () => {};
  }

  /** Flips one bit of a file. */
  flipBit(name: string, offset: number, bit: number): void {
    const inode = this.#inode(name);
    for (const content of [inode.live, inode.synced])
      if (offset < content.length) content[offset] = (content[offset] as number) ^ (1 << bit);
  }

  /** Overwrites a part of a file, as a misdirected write of another file would. */
  overwrite(name: string, offset: number, bytes: Uint8Array): void {
    const inode = this.#inode(name);
    for (const content of [inode.live, inode.synced])
      content.set(bytes.subarray(0, Math.max(0, content.length - offset)), offset);
  }

  /** Cuts off the end of a file. */
  truncate(name: string, length: number): void {
    const inode = this.#inode(name);
    inode.liveLength = Math.min(inode.liveLength, length);
    inode.syncedLength = Math.min(inode.syncedLength, length);
  }

  /** Makes a file disappear, so that not even a crash brings it back. */
  lose(name: string): void {
    this.#names.delete(name);
    this.#durableNames.delete(name);
  }

  #inode(name: string): Inode {
    const inode = this.#names.get(name);
    if (inode === undefined) throw new Error(`ENOENT: ${name}`);
    return inode;
  }

  #create(name: string): Inode {
    const inode = new Inode();
    this.#change({ type: "create", name, inode });
    return inode;
  }

  #change(change: NameChange): void {
    applyChange(this.#names, change);
    this.#nameChanges.push(change);
  }
}

function applyChange(names: Map<string, Inode>, change: NameChange): void {
  if (change.type === "create") names.set(change.name, change.inode);
  else if (change.type === "remove") names.delete(change.name);
  else {
    const inode = names.get(change.from);
    if (inode === undefined) return;
    names.delete(change.from);
    names.set(change.to, inode);
  }
}

function put(content: Uint8Array<ArrayBuffer>, write: PendingWrite): Uint8Array<ArrayBuffer> {
  const end = write.offset + write.bytes.length;
  let target = content;
  if (end > content.length) {
    target = new Uint8Array(Math.max(end, content.length * 2));
    target.set(content);
  }
  target.set(write.bytes, write.offset);
  return target;
}

function settle(inode: Inode, write: PendingWrite): void {
  inode.synced = put(inode.synced, write);
  inode.syncedLength = Math.max(inode.syncedLength, write.offset + write.bytes.length);
}

/** Keeps none, all, a prefix or a random selection of the unsynced sectors. */
function loseUnsynced(inode: Inode, random: Random): void {
  const mode = random.below(4);
  const kept = mode === 0 ? 0 : mode === 1 ? inode.pending.length : random.below(inode.pending.length + 1);
  inode.pending.forEach((write, position) => {
    if (mode === 3) for (const sector of sectorsOf(write)) if (random.below(2) === 0) settle(inode, sector);
    if (mode !== 3 && position < kept) settle(inode, write);
    if (mode === 2 && position === kept) for (const sector of tornPrefix(write, random)) settle(inode, sector);
  });
  inode.pending = [];
  inode.live = inode.synced.slice();
  inode.liveLength = inode.syncedLength;
}

function sectorsOf(write: PendingWrite): PendingWrite[] {
  const sectors: PendingWrite[] = [];
  for (let at = 0; at < write.bytes.length; ) {
    const length = Math.min(SECTOR_BYTES - ((write.offset + at) % SECTOR_BYTES), write.bytes.length - at);
    sectors.push({ offset: write.offset + at, bytes: write.bytes.subarray(at, at + length) });
    at += length;
  }
  return sectors;
}

function tornPrefix(write: PendingWrite, random: Random): PendingWrite[] {
  const sectors = sectorsOf(write);
  return sectors.slice(0, random.below(sectors.length + 1));
}
