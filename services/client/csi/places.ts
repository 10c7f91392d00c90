import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { err, failureOf, ok, type Result } from "#core/base";
import { isWithin } from "#client/confined";

const UNMOUNT_TIMEOUT_MS = 60_000;

/** Turns names that users choose into the name of a folder. It is short, because the path of a socket must be. */
export function folderName(...names: readonly string[]): string {
  return createHash("sha256").update(JSON.stringify(names)).digest("hex").slice(0, 20);
}

/**
 * Lists the mount points in a folder, or at and below a place in it, the latest first. The place itself is not touched,
 * because a look at a mount whose server or daemon is gone can block or fail, and because it may be a link.
 */
export function mountsBelow(folder: string, place = ""): string[] {
  if (process.platform !== "linux" || !existsSync(folder)) return [];
  const real = join(realpathSync(folder), place);
  return readFileSync("/proc/self/mountinfo", "utf8")
    .split("\n")
    .map((line) =>
      (line.split(" ")[4] ?? "").replace(/\\([0-7]{3})/g, (_, octal: string) =>
        String.fromCharCode(Number.parseInt(octal, 8)),
      ),
    )
    .filter((path) => isWithin(real, path))
    .reverse();
}

/** Unmounts everything in a folder without the help of a plugin, so that removing the folder cannot delete the data of volumes. */
export async function unmountBelow(folder: string, place = ""): Promise<Result<void>> {
  let reason = "";
  for (const path of mountsBelow(folder, place))
    await promisify(execFile)("umount", ["--no-canonicalize", path], { timeout: UNMOUNT_TIMEOUT_MS }).catch(
      (cause: unknown) => (reason = failureOf(cause).message),
    );
  const [left] = mountsBelow(folder, place);
  return left === undefined ? ok(undefined) : err("io", `cannot unmount ${left}: ${reason}`);
}
