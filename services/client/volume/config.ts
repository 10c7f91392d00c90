import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import { err, ok, type Result } from "#core/base";
import type { ClientHostVolumeConfig } from "#core/model";

export interface VolumesConfig {
  /** The `host_volume` blocks. */
  readonly configured: readonly ClientHostVolumeConfig[];
  /** The folder in which plugins create volumes. */
  readonly volumesDirectory: string;
  readonly pluginDirectory: string;
  /** Whether the servers forget the node's dynamic volumes when they forget the node. */
  readonly isCollectedWithNode: boolean;
}

/**
 * Checks that the path of a host volume is absolute and exists. The agent does not create a missing path, because that
 * would hide a disk that is not mounted.
 */
export function checkHostPath(name: string, path: string): Result<void> {
  const subject = `the path ${JSON.stringify(path)} of host volume ${JSON.stringify(name)}`;
  if (!isAbsolute(path)) return err("invalid", `${subject} is not absolute`, { hint: "begin the path with /" });
  if (existsSync(path)) return ok(undefined);
  return err("invalid", `${subject} does not exist on the node`, { hint: "create it, or mount its disk" });
}
