import { basename, join } from "node:path";
import { ok, type Result } from "#core/base";
import type { AllocFileInfo } from "#core/model";
import { systemFailure } from "#client/confined";
import { streamFile } from "./follow-file.ts";
import { streamLogs } from "./follow-logs.ts";
import { FRAME_BYTES, type StreamFrame, type StreamRequest } from "./frames.ts";
import { contentTypeOf, fileInfo } from "./info.ts";
import { listFolder } from "./list-folder.ts";
import { findInside, openInside } from "./open.ts";

const SNIFF_BYTES = 512;

export type LogStream = "stdout" | "stderr";

/** Reads files in the directory of one allocation, and nowhere else. */
export class AllocFiles {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  async list(path: string, signal?: AbortSignal): Promise<Result<AllocFileInfo[]>> {
    const found = findInside(this.#root, path, "open");
    if (!found.ok) return found;
    using folder = found.value;
    try {
      return ok(await listFolder(folder.path, this.#root, signal));
    } catch (cause) {
      return systemFailure("open", join(this.#root, path), cause);
    }
  }

  async stat(path: string): Promise<Result<AllocFileInfo>> {
    const found = findInside(this.#root, path, "stat");
    if (!found.ok) return found;
    using file = found.value;
    try {
      const type = file.stats.isFile() ? await this.#contentType(path) : "";
      return ok(fileInfo(basename(join(this.#root, file.within)), file.stats, type));
    } catch (cause) {
      return systemFailure("stat", join(this.#root, path), cause);
    }
  }

  /** Reads a file from `offset` on, up to `limit` bytes. The file stays open until the stream ends. */
  async read(path: string, offset = 0, limit = Number.POSITIVE_INFINITY): Promise<Result<AsyncIterable<Uint8Array>>> {
    const opened = await openInside(this.#root, path);
    if (!opened.ok) return opened;
    const handle = opened.value;
    return ok(
      (async function* () {
        try {
          for (let at = offset, left = limit; left > 0; ) {
            const wanted = Math.min(FRAME_BYTES, left);
            const { bytesRead, buffer } = await handle.read(Buffer.allocUnsafe(wanted), 0, wanted, at);
            if (bytesRead === 0) return;
            at += bytesRead;
            left -= bytesRead;
            yield buffer.subarray(0, bytesRead);
          }
        } finally {
          await handle.close();
        }
      })(),
    );
  }

  async stream(path: string, request: StreamRequest, signal: AbortSignal): Promise<Result<AsyncIterable<StreamFrame>>> {
    const opened = await openInside(this.#root, path);
    if (!opened.ok) return opened;
    return ok(streamFile({ handle: opened.value, root: this.#root, name: path }, request, signal));
  }

  /** Reads the log of a task. A followed log need not exist yet: the stream waits for its first byte. */
  logs(task: string, stream: LogStream, request: StreamRequest, signal: AbortSignal): AsyncIterable<StreamFrame> {
    return streamLogs({ root: this.#root, prefix: `${task}.${stream}` }, request, signal);
  }

  async #contentType(path: string): Promise<string> {
    const opened = await openInside(this.#root, path);
    if (!opened.ok) return "application/octet-stream";
    try {
      const { bytesRead, buffer } = await opened.value.read(Buffer.alloc(SNIFF_BYTES), 0, SNIFF_BYTES, 0);
      return contentTypeOf(path, buffer.subarray(0, bytesRead));
    } finally {
      await opened.value.close();
    }
  }
}
