import { chownSync, existsSync, realpathSync, statSync } from "node:fs";
import { relative, resolve } from "node:path";
import { err, ok, type Result } from "#core/base";
import { isWithin, pinInside } from "#client/confined";
import { isolatedDirectories, type LaunchRequest } from "#client/driver/contract";

interface Image {
  /** The absolute path at which QEMU finds the image. */
  readonly path: string;
  /** The folders of the node that must be mounted for QEMU to reach the image. */
  readonly folders: readonly string[];
}

/** Finds a disk image. It must be in a folder of `imagePaths`, in a volume of the task, or in the allocation. */
export function findImage(
  imagePath: string,
  request: LaunchRequest,
  imagePaths: readonly string[],
  isIsolated: boolean,
): Result<Image> {
  const root = isIsolated ? "/" : request.taskDirectory;
  const shared = isIsolated ? isolatedDirectories.alloc : request.allocDirectory;
  const path = resolve(root, imagePath);
  const folder = imagePaths.map((each) => resolve(each)).find((each) => contains(each, path));
  if (folder !== undefined) return ok({ path, folders: [folder] });
  const isInVolume = request.mounts.some(({ taskPath }) => isWithin(resolve(root, taskPath), path));
  const [seenAs, onNode] = isWithin(shared, path) ? [shared, request.allocDirectory] : [root, request.taskDirectory];
  if (isInVolume || giveToTask(onNode, relative(seenAs, path), request)) return ok({ path, folders: [] });
  const advice = 'fetch it as an artifact, or add its folder to image_paths in plugin "qemu"';
  return err("denied", `image_path is not in the allowed paths, or does not exist: ${imagePath}; ${advice}`);
}

function contains(folder: string, path: string): boolean {
  return isWithin(folder, path) && existsSync(path) && isWithin(realpathSync(folder), realpathSync(path));
}

/**
 * Makes the task's user the owner of an image. A downloaded artifact belongs to the agent, but QEMU runs as the task's
 * user and must write to the image. Returns false if there is no such file.
 */
function giveToTask(folder: string, path: string, { taskDirectory }: LaunchRequest): boolean {
  const pinned = pinInside(folder, path, { followsLinks: true });
  if (!pinned.ok) return false;
  using image = pinned.value;
  if (!image.stats.isFile() || isWithin("private", image.within)) return false;
  const { uid, gid } = statSync(taskDirectory);
  if (image.stats.uid !== uid && image.stats.nlink === 1) chownSync(image.path, uid, gid);
  return true;
}
