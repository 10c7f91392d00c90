import type { Result } from "#core/base";
import { writeInside } from "#client/confined";
import type { TaskContext } from "./contract.ts";

/** Writes a file that only the user of the task can read. */
export function writeToken(context: TaskContext, path: string, token: string): Result<unknown> {
  const owner = context.owner();
  // An image chooses its own user. The folder of such a task is closed to the users of the node.
  const mode = context.driver.capabilities.filesystem === "image" ? 0o644 : 0o600;
  return writeInside(context.taskPlaces.root, path, token, {
    mode,
    uid: owner?.uid,
    gid: owner?.gid,
    folderOwner: owner,
  });
}
