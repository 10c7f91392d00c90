import { join, normalize } from "node:path";
import { isWithin } from "#client/confined";
import { isolatedDirectories } from "#client/driver/contract";
import type { TaskContext } from "./contract.ts";

/**
 * Converts the interpolated `destination` of a template or artifact to a path on the node. An absolute path is treated
 * as relative to the task's folder, unless it comes from a variable such as `NOMAD_ALLOC_DIR`. The result may still
 * lead out of the allocation.
 */
export function destinationOnNode(written: string, { places, taskPlaces }: TaskContext): string {
  const path = normalize(written);
  if (isWithin(places.root, path)) return path;
  return join(isWithin(isolatedDirectories.alloc, path) ? places.root : taskPlaces.root, path);
}
