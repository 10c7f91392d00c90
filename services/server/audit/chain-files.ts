import { createHash } from "node:crypto";
import {
  closeSync,
  existsSync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { open } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { CHAIN_START, chainLine, type ChainLink, linkOf, rotatedFiles, rotatedName } from "#core/audit";
import type { Clock } from "#core/base";

/** The number of bytes at the end of a file that are searched for its last record. No line is nearly this long. */
const TAIL_BYTES = 1024 * 1024;

/** The location, mode and rotation of the log files. A limit of 0 means that there is no limit. */
export interface FileOptions {
  readonly path: string;
  readonly mode: number;
  readonly rotateBytes: number;
  readonly rotateMs: number;
  readonly keptFiles: number;
}

/**
 * The files of an audit log. Writes are synchronous, so a line survives the end of the process as soon as `append` has
 * returned. The file is opened for each line, so no line goes to a file that somebody has deleted. All methods may throw.
 */
export class ChainFiles {
  readonly #options: FileOptions;
  readonly #clock: Clock;
  readonly #unsynced = new Set<string>();
  #last = CHAIN_START;
  /**
   * The time of the last write. The file's own timestamp is used only before the first write, because the clock of the
   * file system may lag.
   */
  #lastWriteMs: number | undefined;

  constructor(options: FileOptions, clock: Clock) {
    this.#options = options;
    this.#clock = clock;
  }

  get last(): ChainLink {
    return this.#last;
  }

  /**
   * Finds the last record of the hash chain, and removes an unfinished line after it. Returns the number of bytes
   * removed.
   */
  recover(): number {
    const { path, mode } = this.#options;
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    closeSync(openSync(path, "a", mode));
    const { last, unfinishedBytes } = endOf(path);
    if (unfinishedBytes > 0) truncateSync(path, statSync(path).size - unfinishedBytes);
    const newest = this.#rotated().at(-1);
    this.#last = last ?? (newest && endOf(newest.path).last) ?? CHAIN_START;
    return unfinishedBytes;
  }

  append(fields: object): void {
    if (this.#isRotationDue()) this.#rotate();
    this.#write(fields);
  }

  /** Syncs the written lines to disk, so that they also survive a power failure. */
  async sync(): Promise<void> {
    const paths = [...this.#unsynced, dirname(this.#options.path)];
    this.#unsynced.clear();
    for (const path of paths) {
      if (!existsSync(path)) continue;
      await using file = await open(path, "r");
      await file.sync();
    }
  }

  #write(fields: object): void {
    const { path, mode } = this.#options;
    const time = new Date(this.#clock.nowMs()).toISOString();
    const next = chainLine(this.#last, { time, ...fields }, (text) => createHash("sha256").update(text).digest("hex"));
    withFile(openSync(path, "a", mode), (file) => appendWhole(file, `${next.line}\n`));
    this.#last = next;
    this.#lastWriteMs = this.#clock.nowMs();
    this.#unsynced.add(path);
  }

  /**
   * Whether the file is too large or was last written in an earlier period. Periods are counted from the Unix epoch, so
   * that restarts do not postpone a rotation.
   */
  #isRotationDue(): boolean {
    const { path, rotateBytes, rotateMs } = this.#options;
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats === undefined || stats.size === 0) return false;
    const writtenMs = this.#lastWriteMs ?? stats.mtimeMs;
    const isOld = rotateMs > 0 && Math.floor(writtenMs / rotateMs) < Math.floor(this.#clock.nowMs() / rotateMs);
    return isOld || (rotateBytes > 0 && stats.size >= rotateBytes);
  }

  #rotate(): void {
    const { path, keptFiles } = this.#options;
    const target = rotatedName(path, (this.#rotated().at(-1)?.number ?? 0) + 1);
    renameSync(path, target);
    this.#unsynced.add(target);
    if (keptFiles > 0) this.#prune(this.#rotated().slice(0, -keptFiles));
  }

  /** Removes old files. The removal is logged first, so that verification can tell it from tampering. */
  #prune(files: readonly { readonly path: string }[]): void {
    const newest = files.at(-1);
    if (newest === undefined) return;
    this.#write({ event: "pruned", through: endOf(newest.path).last?.sequence ?? 0 });
    for (const { path } of files) rmSync(path, { force: true });
  }

  #rotated(): { path: string; number: number }[] {
    const folder = dirname(this.#options.path);
    return rotatedFiles(basename(this.#options.path), readdirSync(folder)).map(({ name, number }) => ({
      path: join(folder, name),
      number,
    }));
  }
}

/** Appends a line completely or not at all. On a full disk, a partial line would corrupt the next one. */
function appendWhole(file: number, line: string): void {
  const { size } = fstatSync(file);
  try {
    writeFileSync(file, line);
  } catch (error) {
    ftruncateSync(file, size);
    throw error;
  }
}

function endOf(path: string): { readonly last: ChainLink | undefined; readonly unfinishedBytes: number } {
  const { size } = statSync(path);
  const tail = Buffer.alloc(Math.min(size, TAIL_BYTES));
  withFile(openSync(path, "r"), (file) => readSync(file, tail, 0, tail.length, size - tail.length));
  const finishedBytes = tail.lastIndexOf("\n") + 1;
  const line = tail
    .toString("utf8", 0, finishedBytes)
    .split("\n")
    .findLast((each) => linkOf(each) !== undefined);
  return { last: linkOf(line ?? ""), unfinishedBytes: tail.length - finishedBytes };
}

function withFile(file: number, use: (file: number) => unknown): void {
  try {
    use(file);
  } finally {
    closeSync(file);
  }
}
