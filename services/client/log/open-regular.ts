import { constants, openSync } from "node:fs";
import { basename, dirname } from "node:path";
import { orThrow } from "#core/base";
import { pinInside } from "#client/confined";

/**
 * Creates a file, or opens an existing one only if it is a regular file. A task can replace its log with a link or a
 * pipe. A task that runs as root in a container can even put a device there, through which the output would overwrite a
 * disk of the node.
 */
export function openRegular(path: string): number {
  try {
    return openSync(path, "wx", 0o644);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== "EEXIST") throw cause;
  }
  using file = orThrow(pinInside(dirname(path), basename(path)));
  if (!file.stats.isFile()) throw new Error(`${basename(path)} is not a regular file`);
  return openSync(file.path, constants.O_WRONLY | constants.O_NONBLOCK);
}
