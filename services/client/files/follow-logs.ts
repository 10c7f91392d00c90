import { slicesOf } from "#core/base";
import { logFileName, logIndexes } from "#client/log";
import { findInside, openInside, regularFileIn } from "./open.ts";
import { FolderWatch } from "./folder-watch.ts";
import { heartbeat, HEARTBEAT_MS, readFrames, type StreamFrame, type StreamRequest } from "./frames.ts";
import { ownTurn } from "./own-turn.ts";

/** The location of a log. Its files are `ROOT/alloc/logs/TASK.stdout.N`. */
export interface LogPlace {
  readonly root: string;
  readonly prefix: string;
}

export const LOG_FOLDER = "alloc/logs";
/** The number of files that are measured in one turn of the event loop. */
const FILES_PER_TURN = 250;

interface ListedLog extends LogPlace {
  /** The numbers of the files that the last listing of the folder has found. */
  listed: readonly number[];
}

interface Position {
  readonly index: number;
  readonly at: number;
}

/**
 * Reads all files of a rotated log as one stream. If the rotation deletes a file while it is being read, it is still
 * read to its end. If the reader is slower than the rotation, it continues with the oldest file that is left.
 */
export async function* streamLogs(
  log: LogPlace,
  request: StreamRequest,
  signal: AbortSignal,
): AsyncGenerator<StreamFrame> {
  const place: ListedLog = { ...log, listed: [] };
  using watch = request.follow ? new FolderWatch(place.root, LOG_FOLDER) : undefined;
  let position = await firstPosition(place, request, signal);
  while (!signal.aborted) {
    const next = position === undefined ? undefined : yield* readOne(place, position, watch, signal);
    if (next === undefined && watch === undefined) return;
    position = next ?? { index: (await indexesOf(place))[0] ?? 0, at: 0 };
    if (next === undefined) yield* pause(watch, signal);
  }
}

/**
 * Reads one file to its end. If it is the newest file, waits for more. Returns the position of the next file, if there
 * is one.
 */
async function* readOne(
  place: ListedLog,
  { index, at }: Position,
  watch: FolderWatch | undefined,
  signal: AbortSignal,
): AsyncGenerator<StreamFrame, Position | undefined> {
  const name = `${LOG_FOLDER}/${logFileName(place.prefix, index)}`;
  const opened = await openInside(place.root, name);
  if (!opened.ok) return nextAfter(place, index);
  const handle = opened.value;
  try {
    let position = at;
    for (;;) {
      const next = await nextAfter(place, index);
      position = yield* readFrames(handle, name, position);
      // The next file already existed before this one was read to its end, so nothing more will be appended to this
      // one.
      if (next || !watch || signal.aborted) return next;
      yield* pause(watch, signal);
    }
  } finally {
    await handle.close();
  }
}

async function* pause(watch: FolderWatch | undefined, signal: AbortSignal): AsyncGenerator<StreamFrame> {
  const beganMs = performance.now();
  await watch?.next(HEARTBEAT_MS, signal);
  if (performance.now() - beganMs >= HEARTBEAT_MS / 2 && !signal.aborted) yield heartbeat();
}

async function indexesOf({ root, prefix }: LogPlace): Promise<number[]> {
  await ownTurn(root);
  const found = findInside(root, LOG_FOLDER, "stat");
  if (!found.ok) return [];
  using folder = found.value;
  return logIndexes(folder.path, prefix);
}

async function nextAfter(place: ListedLog, index: number): Promise<Position | undefined> {
  // Listing the folder for each of its files would take quadratic time.
  const isLater = (candidate: number): boolean => candidate > index;
  if (!place.listed.some(isLater)) place.listed = await indexesOf(place);
  const next = place.listed.find(isLater);
  return next === undefined ? undefined : { index: next, at: 0 };
}

/**
 * Finds the file and the position at which to begin. The offset counts over all existing files, from the first byte or
 * back from the last. An offset of 0 from the end means the beginning of the newest file, because Nomad's command line
 * expects that when it follows a log.
 */
async function firstPosition(
  { root, prefix }: LogPlace,
  request: StreamRequest,
  signal: AbortSignal,
): Promise<Position | undefined> {
  const found = findInside(root, LOG_FOLDER, "stat");
  if (!found.ok) return undefined;
  using folder = found.value;
  const files: { readonly index: number; readonly size: number }[] = [];
  await ownTurn(root);
  for (const indexes of slicesOf(logIndexes(folder.path, prefix), FILES_PER_TURN)) {
    await ownTurn(root);
    if (signal.aborted) return undefined;
    for (const index of indexes)
      files.push({ index, size: regularFileIn(folder, logFileName(prefix, index))?.size ?? 0 });
  }
  const newest = files.at(-1);
  if (newest && request.origin === "end" && request.offset === 0) return { index: newest.index, at: 0 };
  const total = files.reduce((sum, file) => sum + file.size, 0);
  let rest = request.origin === "start" ? Math.min(request.offset, total) : Math.max(0, total - request.offset);
  for (const { index, size } of files) {
    if (rest < size) return { index, at: rest };
    rest -= size;
  }
  return newest && { index: newest.index, at: newest.size };
}
