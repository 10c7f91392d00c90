import { dirname, resolve, sep } from "node:path";
import { err, ok, type Result } from "#core/base";
import { writeInside } from "#client/confined";

/**
 * Writes the payload of a dispatched job to `file` in the task's folder `local/`. The file must be inside that folder.
 * Neither `..` in its name nor symbolic links from an earlier allocation may lead out of it.
 */
export function writePayload(local: string, file: string, payload: Uint8Array): Result<void> {
  const target = resolve(local, file);
  if (file === "" || !target.startsWith(local + sep))
    return err("invalid", `dispatch_payload.file must be a file inside local/, and not "${file}"`);
  const written = writeInside(dirname(local), target, payload, { mode: 0o644, uid: undefined, gid: undefined });
  return written.ok ? ok(undefined) : err("io", `cannot write dispatch_payload.file: ${written.failure.message}`);
}
