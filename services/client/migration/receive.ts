import {
  chmodSync,
  closeSync,
  lchownSync,
  linkSync,
  lutimesSync,
  mkdirSync,
  openSync,
  symlinkSync,
  writeFile,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { failure, FailureError } from "#core/base";
import type { AnswerFrame } from "#core/rpc";
import { DEPTH_MAX, type Details, detailsOf, malformed, SMALL_BYTES, tooLarge, treesOf } from "./entries.ts";

const ENTRIES_MAX = 1_000_000;
/** The disk space that is charged for each entry, because even an empty one takes some. */
const ENTRY_BYTES = 512;
/** The limit for the total length of the paths of hard-linked files, which stay in memory until the transfer ends. */
const LINKED_PATHS_LENGTH_MAX = 32 * 1024 * 1024;
const NAME_LENGTH_MAX = 255;
/**
 * The mode bits that a received file keeps. Setuid and setgid are dropped, because they would let the sending node gain
 * root on this one.
 */
const FILE_BITS = 0o777;
const FOLDER_BITS = 0o3777;

export interface Received {
  files: number;
  bytes: number;
  skipped: number;
  firstSkipped: string;
}

interface Created {
  readonly path: string;
  readonly details: Details;
}

/**
 * Writes the data of an allocation into an empty folder that only the agent can reach. Every entry is created exclusively, in
 * a folder that this writer has created, so no path leads through a link.
 */
export class DiskWriter {
  readonly #root: string;
  readonly #trees: Set<string>;
  readonly #bytesMax: number;
  readonly #folders: Created[] = [];
  readonly #linked = new Map<string, string>();
  readonly #received: Received = { files: 0, bytes: 0, skipped: 0, firstSkipped: "" };
  #file: (Created & { readonly descriptor: number }) | undefined;
  #entries = 0;
  #linkedLength = 0;

  constructor(root: string, tasks: readonly string[], bytesMax: number) {
    this.#root = root;
    this.#trees = new Set(treesOf(tasks));
    this.#bytesMax = bytesMax;
  }

  /** Writes the entries that the frames describe. Throws if the data is incomplete. */
  async write(frames: AsyncIterable<AnswerFrame> | Iterable<AnswerFrame>): Promise<Received> {
    try {
      for await (const frame of frames) {
        if (frame.fileEvent === "end" && this.#folders.length === 0) return this.#received;
        if (frame.fileEvent) this.#take(frame);
        else await this.#append(frame.data ?? new Uint8Array());
      }
      throw new FailureError(failure("unavailable", "the transfer ended early"));
    } finally {
      if (this.#file) closeSync(this.#file.descriptor);
    }
  }

  #take(frame: AnswerFrame): void {
    this.#finishFile();
    if (frame.fileEvent === "leave") return applyDetails(inFolder(this.#folders.pop()), FOLDER_BITS);
    this.#count(1, 0);
    if (frame.fileEvent === "skipped") return this.#skip(frame.file);
    if (frame.fileEvent === "tree") return this.#enterTree(frame);
    const created = { path: this.#pathOf(frame.file), details: detailsOf(frame) };
    if (frame.fileEvent === "folder") return this.#enter(created);
    this.#received.files++;
    if (frame.fileEvent === "file") return this.#beginFile(created);
    if (frame.fileEvent === "hardlink") return this.#link(created);
    if (frame.fileEvent !== "symlink") throw malformed("an entry of an unknown kind");
    symlinkSync(created.details.link, created.path);
    return applyDetails(created, undefined);
  }

  #pathOf(name: string): string {
    const isName = !["", ".", ".."].includes(name) && !/[/\0]/.test(name) && name.length <= NAME_LENGTH_MAX;
    if (!isName) throw malformed("a file name that is not valid");
    return join(inFolder(this.#folders.at(-1)).path, name);
  }

  #enterTree(frame: AnswerFrame): void {
    if (!this.#trees.delete(frame.file)) throw malformed("a folder that was not requested");
    const path = join(this.#root, frame.file);
    mkdirSync(dirname(path));
    chmodSync(dirname(path), 0o755);
    this.#enter({ path, details: detailsOf(frame) });
  }

  #enter(folder: Created): void {
    if (this.#folders.push(folder) > DEPTH_MAX) throw tooLarge(`${DEPTH_MAX} levels of folders`);
    mkdirSync(folder.path, 0o700);
  }

  #beginFile({ path, details }: Created): void {
    this.#file = { path, details, descriptor: openSync(path, "wx", 0o600) };
    if (details.link === "") return;
    this.#linkedLength += path.length + details.link.length;
    if (this.#linkedLength > LINKED_PATHS_LENGTH_MAX) throw tooLarge(`${this.#linked.size} files with hard links`);
    this.#linked.set(details.link, path);
  }

  async #append(data: Uint8Array): Promise<void> {
    if (this.#file === undefined) throw malformed("content without a file");
    this.#count(0, data.length);
    if (data.length <= SMALL_BYTES) writeFileSync(this.#file.descriptor, data);
    else await promisify(writeFile)(this.#file.descriptor, data);
  }

  #finishFile(): void {
    const file = this.#file;
    if (file === undefined) return;
    this.#file = undefined;
    closeSync(file.descriptor);
    applyDetails(file, FILE_BITS);
  }

  #link({ path, details }: Created): void {
    const original = this.#linked.get(details.link);
    if (original === undefined) throw malformed("a hard link to an unknown file");
    linkSync(original, path);
  }

  #skip(name: string): void {
    this.#received.skipped++;
    this.#received.firstSkipped ||= name.slice(0, NAME_LENGTH_MAX);
  }

  #count(entries: number, bytes: number): void {
    this.#entries += entries;
    this.#received.bytes += bytes;
    if (this.#entries > ENTRIES_MAX) throw tooLarge(`${ENTRIES_MAX} files and folders`);
    if (this.#received.bytes + this.#entries * ENTRY_BYTES > this.#bytesMax)
      throw tooLarge(`${Math.floor(this.#bytesMax / 2 ** 20)} MiB; raise ephemeral_disk.size`);
  }
}

function inFolder(folder: Created | undefined): Created {
  if (folder === undefined) throw malformed("an entry outside all folders");
  return folder;
}

/**
 * Sets the owner, mode and time of an entry. `allowedBits` masks the mode. It is undefined for a symbolic link, because
 * chmod would change the mode of the link's target.
 */
function applyDetails({ path, details }: Created, allowedBits: number | undefined): void {
  if (process.geteuid?.() === 0) lchownSync(path, details.uid, details.gid);
  if (allowedBits !== undefined) chmodSync(path, details.mode & allowedBits);
  const time = new Date(details.mtimeMs);
  lutimesSync(path, time, time);
}
