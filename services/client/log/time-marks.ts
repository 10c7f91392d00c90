import { fstatSync, writeSync } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { closeFile, removeFile } from "#client/confined";
import type { LogPace } from "./log-pace.ts";
import { openRegular } from "./open-regular.ts";

/** Says that the bytes of a log file from `offset` up to the next mark were written at `timeMs`. */
export interface TimeMark {
  readonly offset: number;
  readonly timeMs: number;
}

/** On disk, a mark is its offset and its time as big-endian numbers of this size. */
const NUMBER_BYTES = 6;
const MARK_BYTES = 2 * NUMBER_BYTES;
/** Output within this time shares one mark. */
const RESOLUTION_MS = 10;
/** The marks of a log file may take at most this many bytes plus a quarter of the log file's size. */
const FREE_BYTES = 64 * 1024;
/**
 * The marks file stays open only this long, because the number of file descriptors limits how many tasks a node can
 * run.
 */
const OPEN_MS = 2000;

/**
 * Returns the name of a marks file. It does not match patterns such as `*.stdout.*`, with which log shippers find logs.
 */
export function marksFileName(prefix: string, index: number): string {
  return `.${prefix.replace(/\.(?=\w+$)/, "-")}-${index}.times`;
}

/** Records when the bytes of one log file were written, so that logs can be merged although they contain no times. */
export class TimeMarker {
  readonly #path: string;
  readonly #pace: LogPace;
  #file: number | undefined;
  #closing: NodeJS.Timeout | undefined;
  #last: TimeMark = { offset: 0, timeMs: 0 };

  constructor(path: string, pace: LogPace) {
    this.#path = path;
    this.#pace = pace;
  }

  /** Call this before writing at `offset`, so that a reader who sees the bytes also sees their mark. */
  mark(offset: number, timeMs: number): void {
    if (Math.abs(timeMs - this.#last.timeMs) < RESOLUTION_MS) return;
    const isTruncated = offset < this.#last.offset;
    this.#last = { offset, timeMs };
    try {
      this.#append(isTruncated);
    } catch {
      // A failed mark must not stop the output. The unmarked bytes get the time of the previous mark.
    }
  }

  close(): void {
    clearTimeout(this.#closing);
    if (this.#file !== undefined) closeFile(this.#file, this.#pace);
    this.#file = undefined;
  }

  #append(isTruncated: boolean): void {
    if (isTruncated) {
      this.close();
      removeFile(this.#path, this.#pace);
    }
    if (this.#file === undefined) {
      this.#file = openRegular(this.#path);
      this.#closing = setTimeout(() => this.#pace.charge(() => this.close()), OPEN_MS).unref();
    }
    const { size } = fstatSync(this.#file);
    const end = size - (size % MARK_BYTES);
    if (end <= FREE_BYTES + this.#last.offset / 4) writeSync(this.#file, encode(this.#last), 0, MARK_BYTES, end);
  }
}

function encode({ offset, timeMs }: TimeMark): Buffer {
  const bytes = Buffer.alloc(MARK_BYTES);
  bytes.writeUIntBE(offset, 0, NUMBER_BYTES);
  bytes.writeUIntBE(timeMs, NUMBER_BYTES, NUMBER_BYTES);
  return bytes;
}

/** Reads the marks that apply to the bytes from `start` to `end` of a log file. */
export async function readMarks(file: FileHandle, start: number, end: number): Promise<TimeMark[]> {
  const count = Math.floor((await file.stat()).size / MARK_BYTES);
  const first = await lastMarkUpTo(file, start, 0, count);
  const last = await lastMarkUpTo(file, end - 1, first, Math.min(count, first + end - start));
  return marksAt(file, first, last - first + 1);
}

async function lastMarkUpTo(file: FileHandle, offset: number, low: number, high: number): Promise<number> {
  if (high - low <= 1) return low;
  const middle = Math.floor((low + high) / 2);
  const [mark] = await marksAt(file, middle, 1);
  return mark && mark.offset <= offset
    ? lastMarkUpTo(file, offset, middle, high)
    : lastMarkUpTo(file, offset, low, middle);
}

async function marksAt(file: FileHandle, first: number, count: number): Promise<TimeMark[]> {
  const { buffer, bytesRead } = await file.read({
    buffer: Buffer.alloc(count * MARK_BYTES),
    position: first * MARK_BYTES,
  });
  return Array.from({ length: Math.floor(bytesRead / MARK_BYTES) }, (_, index) => ({
    offset: buffer.readUIntBE(index * MARK_BYTES, NUMBER_BYTES),
    timeMs: buffer.readUIntBE(index * MARK_BYTES + NUMBER_BYTES, NUMBER_BYTES),
  }));
}
