import {
  closeSync,
  existsSync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  statfsSync,
  statSync,
  unlinkSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { type Disk, readFully } from "#core/log";

const FILE_MODE = 0o600;
const OPEN_FILES_MAX = 8;
/** The minimum time between two checks that a synced file is still in the folder. It keeps them cheap under load. */
const PRESENCE_CHECK_MS = 10;

/**
 * A folder in the file system. The files that were opened last stay open, so that the current segment and the slots of
 * the hard state need not be opened for each write.
 */
export class RealDisk implements Disk {
  readonly #folder: string;
  readonly #descriptors = new Map<string, number>();
  #nextCheckMs = 0;

  constructor(folder: string) {
    this.#folder = folder;
  }

  list(): readonly string[] {
    return readdirSync(this.#folder).sort();
  }

  size(name: string): number | undefined {
    if (!this.#descriptors.has(name) && !existsSync(join(this.#folder, name))) return undefined;
    return fstatSync(this.#open(name)).size;
  }

  read(name: string, offset: number, length: number): Uint8Array {
    const descriptor = this.#existing(name);
    const read = (target: Uint8Array, at: number): number =>
      readSync(descriptor, target, 0, target.length, offset + at);
    return readFully(length, read, Buffer.allocUnsafe(length));
  }

  write(name: string, offset: number, bytes: Uint8Array): void {
    const descriptor = this.#open(name);
    for (let written = 0; written < bytes.length; )
      written += writeSync(descriptor, bytes, written, bytes.length - written, offset + written);
  }

  sync(name: string): void {
    fdatasyncSync(this.#existing(name));
    this.#checkPresence(name);
  }

  rename(from: string, to: string): void {
    renameSync(join(this.#folder, from), join(this.#folder, to));
    this.#forget(to);
    const descriptor = this.#descriptors.get(from);
    if (descriptor === undefined) return;
    this.#descriptors.delete(from);
    this.#descriptors.set(to, descriptor);
  }

  remove(name: string): void {
    this.#forget(name);
    unlinkSync(join(this.#folder, name));
  }

  /** The free space that is available to this user. */
  freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.#folder);
    return bavail * bsize;
  }

  syncFolder(): void {
    const descriptor = openSync(this.#folder, "r");
    try {
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
  }

  close(): void {
    for (const name of this.#descriptors.keys()) this.#forget(name);
  }

  /** Throws if an open file is no longer in the folder. Writing to it still succeeds, but no later start can read it. */
  #checkPresence(name: string): void {
    const nowMs = performance.now();
    if (nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = nowMs + PRESENCE_CHECK_MS;
    const path = join(this.#folder, name);
    if (statSync(path, { throwIfNoEntry: false })?.ino === fstatSync(this.#existing(name)).ino) return;
    throw new Error(
      `${path} was deleted, moved or replaced while the server was running; put the data directory back, or restore a snapshot`,
    );
  }

  /** Opens a file that must exist. Reading or syncing a missing file fails instead of creating it. */
  #existing(name: string): number {
    return this.#descriptors.get(name) ?? this.#keep(name, openSync(join(this.#folder, name), "r+"));
  }

  #open(name: string): number {
    const known = this.#descriptors.get(name);
    if (known !== undefined) return known;
    const path = join(this.#folder, name);
    return this.#keep(name, openSync(path, existsSync(path) ? "r+" : "w+", FILE_MODE));
  }

  #keep(name: string, descriptor: number): number {
    if (this.#descriptors.size >= OPEN_FILES_MAX) this.#forget(this.#descriptors.keys().next().value as string);
    this.#descriptors.set(name, descriptor);
    return descriptor;
  }

  #forget(name: string): void {
    const descriptor = this.#descriptors.get(name);
    if (descriptor === undefined) return;
    this.#descriptors.delete(name);
    closeSync(descriptor);
  }
}
