import type { Result } from "#core/base";
import { writeInside } from "#client/confined";
import type { TaskContext } from "./contract.ts";

/** Writes a file that only the user of the task can read. */
export function writeToken(context: TaskContext, path: string, token: string): Result<unknown> {
  const owner = context.owner();
  // An image chooses its own user, so the file must be world-readable. That is safe, because other users of the node
  // cannot enter the folder of such a task.
  const mode = context.driver.capabilities.filesystem === "image" ? 0o644 : 0o600;
  return writeInside(context.taskPlaces.root, path, token, {
    mode,
    uid: owner?.uid,
    gid: owner?.gid,
    folderOwner: owner,
  });
}
