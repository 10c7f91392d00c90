import type { FileHandle } from "node:fs/promises";
import type { LogLines, LogPage, LogPosition, WantedLog } from "#core/model";
import { logFileName, logIndexes, marksFileName, readMarks, type TimeMark } from "#client/log";
import { LOG_FOLDER, type LogPlace } from "./follow-logs.ts";
import { FRAME_BYTES } from "./frames.ts";
import { findInside, openInside, regularFileIn } from "./open.ts";
import { ownTurn } from "./own-turn.ts";

const LINE_FEED = 0x0a;
/** The last lines of a log are searched for in at most this many bytes. */
const TAIL_BYTES_MAX = 16 * 1024 * 1024;
/** Only the newest files of a log are looked at, because a task can create any number of them. */
const LOG_FILES_MAX = 100;

export interface LogFile {
  readonly index: number;
  /** The paths of the file and of its time marks, relative to the directory of the allocation. */
  readonly path: string;
  readonly marksPath: string;
  readonly sizeBytes: number;
  readonly marksBytes: number;
  readonly modifiedMs: number;
}

/** Bytes of one file that were written at the same time. */
interface Piece extends LogPosition {
  readonly bytes: Buffer;
  readonly timeMs: number;
}

/** Lists the files of a log from the number `first` on, the oldest first. */
export async function logFiles({ root, prefix }: LogPlace, first = 0): Promise<LogFile[]> {
  await ownTurn(root);
  const found = findInside(root, LOG_FOLDER, "stat");
  if (!found.ok) return [];
  using folder = found.value;
  const indexes = logIndexes(folder.path, prefix).filter((index) => index >= first);
  return indexes.slice(-LOG_FILES_MAX).flatMap((index) => {
    const [name, marksName] = [logFileName(prefix, index), marksFileName(prefix, index)];
    const stats = regularFileIn(folder, name);
    if (!stats) return [];
    return {
      index,
      path: `${LOG_FOLDER}/${name}`,
      marksPath: `${LOG_FOLDER}/${marksName}`,
      sizeBytes: stats.size,
      marksBytes: regularFileIn(folder, marksName)?.size ?? 0,
      modifiedMs: Math.floor(stats.mtimeMs),
    };
  });
}

/** Reads up to `pageBytes` of a log as whole lines. A line is split only if it is longer than a page. */
export async function readLogPage(
  place: LogPlace,
  { from, lastLines, waitsForLineEnd }: Pick<WantedLog, "from" | "lastLines" | "waitsForLineEnd">,
  pageBytes: number,
): Promise<LogPage> {
  const files = await logFiles(place, from?.file);
  const [oldest] = files;
  if (!oldest) return { lines: [], next: from ?? { file: 0, offset: 0 }, hasMore: false, hasGap: false };
  const beginning = { file: oldest.index, offset: 0 };
  const hasGap = from !== null && (from.file !== oldest.index || from.offset < 0 || from.offset > oldest.sizeBytes);
  const tail = from === null && lastLines !== null ? await tailPosition(place.root, files, lastLines) : undefined;
  const start = (hasGap ? undefined : (from ?? tail)) ?? beginning;
  const pieces = await readPieces(place.root, files, start, pageBytes);
  const bytes = Buffer.concat(pieces.map((piece) => piece.bytes));
  const hasMore = bytes.length === pageBytes;
  const complete = bytes.lastIndexOf(LINE_FEED) + 1;
  const takesRest = hasMore ? complete === 0 : !waitsForLineEnd;
  const taken = takesRest ? bytes : bytes.subarray(0, complete);
  return { lines: linesOf(taken, pieces), next: positionIn(pieces, taken.length) ?? start, hasMore, hasGap };
}

async function readPieces(
  root: string,
  files: readonly LogFile[],
  start: LogPosition,
  pageBytes: number,
): Promise<Piece[]> {
  const pieces: Piece[] = [];
  let room = pageBytes;
  for (const file of files.filter(({ index }) => index >= start.file)) {
    const first = file.index === start.file ? start.offset : 0;
    const bytes = await readPart(root, file.path, first, Math.min(room, file.sizeBytes - first));
    if (bytes.length === 0) continue;
    room -= bytes.length;
    const marks = await marksOf(root, file, first, first + bytes.length);
    let at = 0;
    for (const [index, { timeMs }] of marks.entries()) {
      // The task can overwrite the marks, so their offsets may be in any order.
      const part = bytes.subarray(at, Math.max(at, (marks[index + 1]?.offset ?? Infinity) - first));
      pieces.push({ file: file.index, offset: first + at, bytes: part, timeMs });
      at += part.length;
    }
  }
  return pieces;
}

/** Reads the time marks of a byte range. If a file has no marks, its modification time is used for all its lines. */
async function marksOf(root: string, file: LogFile, start: number, end: number): Promise<TimeMark[]> {
  const opened = await openInside(root, file.marksPath);
  const marks = opened.ok ? await thenClose(opened.value, (handle) => readMarks(handle, start, end)) : [];
  return marks.length > 0 ? marks : [{ offset: start, timeMs: file.modifiedMs }];
}

/** Reads a part of a file. The result is empty if the file has just been removed. */
async function readPart(root: string, path: string, position: number, length: number): Promise<Buffer> {
  const opened = length > 0 ? await openInside(root, path) : undefined;
  if (!opened?.ok) return Buffer.alloc(0);
  const read = await thenClose(opened.value, (handle) => handle.read({ buffer: Buffer.alloc(length), position }));
  return read.buffer.subarray(0, read.bytesRead);
}

async function thenClose<T>(handle: FileHandle, read: (handle: FileHandle) => Promise<T>): Promise<T> {
  try {
    return await read(handle);
  } finally {
    await handle.close();
  }
}

/** Groups the bytes into runs of whole lines. A line has the time of the piece in which it ends. */
function linesOf(bytes: Buffer, pieces: readonly Piece[]): LogLines[] {
  const lines: LogLines[] = [];
  let [start, passed] = [0, 0];
  for (const piece of pieces) {
    const lineFeed = piece.bytes.lastIndexOf(LINE_FEED);
    const isLast = passed + piece.bytes.length >= bytes.length;
    const end = isLast ? bytes.length : passed + lineFeed + 1;
    passed += piece.bytes.length;
    if (end <= start || (lineFeed === -1 && !isLast)) continue;
    lines.push({ time: piece.timeMs, text: bytes.toString("utf8", start, end) });
    start = end;
  }
  return lines;
}

function positionIn(pieces: readonly Piece[], length: number): LogPosition | undefined {
  let left = length;
  for (const { file, offset, bytes } of pieces) {
    if (left <= bytes.length) return { file, offset: offset + left };
    left -= bytes.length;
  }
  return undefined;
}

/** Finds the beginning of the last lines. Returns undefined if the log does not have that many. */
async function tailPosition(root: string, files: readonly LogFile[], lines: number): Promise<LogPosition | undefined> {
  let [left, searched] = [lines, 0];
  for (const { index, path, sizeBytes } of files.toReversed()) {
    for (let end = sizeBytes; end > 0; end -= FRAME_BYTES) {
      if (left <= 0 || searched >= TAIL_BYTES_MAX) return { file: index, offset: end };
      const start = Math.max(0, end - FRAME_BYTES);
      // A line feed at the very end does not begin another line.
      const bytes = await readPart(root, path, start, end - start - (searched === 0 ? 1 : 0));
      for (let at = bytes.length - 1; at >= 0; at--)
        if (bytes[at] === LINE_FEED && --left === 0) return { file: index, offset: start + at + 1 };
      searched += end - start;
    }
  }
  return undefined;
}
