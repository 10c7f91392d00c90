import { stat } from "node:fs/promises";
import type { FileHandle } from "node:fs/promises";
import { dirname, join } from "node:path";
import { FolderWatch } from "./folder-watch.ts";
import { heartbeat, HEARTBEAT_MS, readFrames, type StreamFrame, type StreamRequest } from "./frames.ts";

export interface OpenFile {
  readonly handle: FileHandle;
  /** The folder of the allocation. */
  readonly root: string;
  /** The name of the file as the reader gave it. */
  readonly name: string;
}

/**
 * Reads a file from a position on. If the file is followed, the stream also returns everything that is appended later,
 * and reports when the file is truncated or deleted.
 */
export async function* streamFile(
  { handle, root, name }: OpenFile,
  request: StreamRequest,
  signal: AbortSignal,
): AsyncGenerator<StreamFrame> {
  using watch = request.follow ? new FolderWatch(root, dirname(name)) : undefined;
  try {
    const { size } = await handle.stat();
    let position = request.origin === "start" ? request.offset : Math.max(0, size - request.offset);
    for (;;) {
      position = yield* readFrames(handle, name, position);
      if (!watch || signal.aborted) return;
      await watch.next(HEARTBEAT_MS, signal);
      const event = await changeOf(handle, join(root, name), position);
      if (event === undefined) yield heartbeat();
      else yield { file: name, offset: position, fileEvent: event };
      if (event === "file deleted") return;
      if (event === "file truncated") position = 0;
    }
  } finally {
    await handle.close();
  }
}

async function changeOf(handle: FileHandle, path: string, position: number): Promise<StreamFrame["fileEvent"]> {
  const { size, ino } = await handle.stat();
  const now = await stat(path).catch(() => undefined);
  if (now === undefined || now.ino !== ino) return "file deleted";
  return size < position ? "file truncated" : undefined;
}
