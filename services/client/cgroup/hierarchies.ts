import { accessSync, constants, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const MOUNT = "/sys/fs/cgroup";

/**
 * The cgroup hierarchies of a machine. A machine that mounts both versions counts as version 1, because its controllers
 * are there.
 */
interface Hierarchies {
  readonly version: 1 | 2;
  readonly controllers: readonly string[];
  /** The root folders of the trees. Version 1 has a tree for each controller, and version 2 a single one. */
  readonly roots: readonly string[];
}

/** The hierarchies are detected only once, because a machine mounts them at boot, before it starts services. */
const mounted = findHierarchies();

export function hierarchies(): Hierarchies {
  return mounted;
}

function findHierarchies(): Hierarchies {
  const unified = readControl(join(MOUNT, "cgroup.controllers"));
  if (unified !== undefined) return { version: 2, controllers: unified.trim().split(" "), roots: [MOUNT] };
  const names = subfolders(MOUNT);
  return {
    version: 1,
    controllers: names.flatMap((name) => name.split(",")),
    roots: names.map((name) => join(MOUNT, name)),
  };
}

/** Returns the folder with the files of a controller for a group. `cgroup` is a path such as `/drover.slice/web`. */
export function controlFolder(cgroup: string, controller: string): string {
  return hierarchies().version === 2 ? join(MOUNT, cgroup) : join(MOUNT, controller, cgroup);
}

/**
 * Returns the folder that keeps track of the processes of a group, and its members file. A single-threaded process
 * joins the group by writing 0 to that file. Version 1 uses `tasks`, because a write to `cgroup.procs` waits several
 * milliseconds for a lock.
 */
export function trackingCgroup(cgroup: string): { readonly folder: string; readonly membersFile: string } {
  const folder = controlFolder(cgroup, "pids");
  return { folder, membersFile: join(folder, hierarchies().version === 2 ? "cgroup.procs" : "tasks") };
}

export function canCreateCgroups(): boolean {
  try {
    accessSync(trackingCgroup("/").membersFile, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * Reads a file of a group, or returns undefined. The group may vanish at any time, and not every kernel has every file.
 */
export function readControl(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}

export function subfolders(path: string): string[] {
  try {
    return readdirSync(path, { withFileTypes: true }).flatMap((entry) => (entry.isDirectory() ? [entry.name] : []));
  } catch {
    return [];
  }
}
