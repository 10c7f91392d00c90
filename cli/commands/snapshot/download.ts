import { createHash, randomUUID } from "node:crypto";
import { statSync } from "node:fs";
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { failureOfResponse } from "#core/api";
import { err, ok, type Result } from "#core/base";
import type { Context, Flag } from "#cli/shell";

export const staleFlag: Flag = {
  name: "stale",
  type: "bool",
  help: "Lets any server answer. Use this while the region has no leader.",
};

/**
 * Downloads a snapshot and verifies its checksum. `write` is synchronous, so that data cannot pile up in memory if the
 * server sends faster than the disk writes. Its errors are thrown.
 */
export async function downloadSnapshot(
  { api, flags, stream, signal }: Context,
  write: (bytes: Uint8Array) => void,
): Promise<Result<void>> {
  const [hash, writing] = [createHash("sha256"), new AbortController()];
  const source = api.pathOf("operator.snapshot", { query: { stale: flags.bool("stale") || undefined } });
  const answer = await stream(source, AbortSignal.any([signal, writing.signal]), (bytes) => {
    hash.update(bytes);
    try {
      write(bytes);
    } catch (error) {
      writing.abort(error);
    }
  });
  writing.signal.throwIfAborted();
  if (signal.aborted) return err("cancelled", "the download was interrupted");
  if (!answer.ok) return answer;
  if (answer.value.status !== 200) return { ok: false, failure: failureOfResponse(answer.value) };
  if (answer.value.header("digest") !== `sha-256=${hash.digest("base64")}`)
    return err("corrupt", "the download does not match its checksum", { hint: "save the snapshot again" });
  return ok(undefined);
}

/** Creates or replaces a private file, but only if `fill` succeeds. Errors of the disk are thrown. */
export async function saveWhole<T>(path: string, fill: (file: FileHandle) => Promise<Result<T>>): Promise<Result<T>> {
  if (!statSync(dirname(path), { throwIfNoEntry: false }))
    return err("invalid", `the folder ${dirname(path)} does not exist`, { hint: "create it, or choose another path" });
  const temporary = `${path}.${randomUUID()}.tmp`;
  try {
    await using file = await open(temporary, "wx", 0o600);
    const filled = await fill(file);
    if (!filled.ok) return filled;
    await file.sync();
    await rename(temporary, path);
    await using folder = await open(dirname(path));
    await folder.sync();
    return filled;
  } finally {
    await rm(temporary, { force: true });
  }
}
