import { execFileSync } from "node:child_process";
import { existsSync, lstatSync, readlinkSync, realpathSync, type Stats, statSync } from "node:fs";
import { basename, dirname, isAbsolute, join, relative, resolve } from "node:path";
import { err, ok, orThrow, type Result } from "#core/base";
import { type Budget, isWithin, type Owner, PATH_LENGTH_MAX, pinInside } from "#client/confined";
import { isolatedDirectories, type LaunchRequest, type TaskMount } from "#client/driver/contract";
import { binaryCandidates } from "#client/driver/supervised";

const DEFAULT_CHROOT = "/bin /etc /lib /lib32 /lib64 /run/resolvconf /run/systemd/resolve /sbin /usr".split(" ");
/** runc writes to these folders as root, so neither a task nor a volume may decide what is in them. */
export const KERNEL_FOLDERS = ["/dev", "/proc", "/sys"];
/** The maximum number of names in the destinations of a task's volumes. The agent opens or creates them in one step. */
const DESTINATION_NAMES_MAX = 2048;
/** The maximum number of names that the search for a command looks up. */
const SEARCH_STEPS_MAX = 4096;

/** The files that a task sees: its own folder as the root, and mounts on top of it, parents first. */
export interface FileSystem {
  readonly root: string;
  readonly mounts: readonly TaskMount[];
  /** The topmost mount at each destination. */
  readonly byPath: ReadonlyMap<string, TaskMount>;
  /** The mounts whose destinations lie in folders that other tasks can change at any time. */
  readonly nested: readonly TaskMount[];
  /** The other mounts whose destinations lie in the task's own folder. */
  readonly inRoot: readonly TaskMount[];
  /** The task sees these paths as empty. */
  readonly hidden: readonly string[];
}

export function bindMount(hostPath: string, taskPath = hostPath, isReadOnly = true): TaskMount {
  return { hostPath, taskPath, isReadOnly, propagation: "private" };
}

/**
 * Returns mounts for the parts of the node that tasks may read. Paths in `needed` are added unless another mount
 * already covers them.
 */
export function chrootMounts(chrootEnv: Readonly<Record<string, string>>, needed: readonly string[]): TaskMount[] {
  const chosen = Object.entries(chrootEnv).map(([hostPath, taskPath]) => bindMount(hostPath, resolve("/", taskPath)));
  const mounts = chosen.length > 0 ? chosen : DEFAULT_CHROOT.map((path) => bindMount(path));
  const missing = needed.filter((path) => !mounts.some(({ taskPath }) => isWithin(taskPath, path)));
  return [...mounts, ...missing.map((path) => bindMount(path))].filter(({ hostPath }) => existsSync(hostPath));
}

/**
 * Lists the shared libraries of the node's shell, which is the first process of every container. For a static shell,
 * ldd fails and the list is empty.
 */
export function shellLibraries(): readonly string[] {
  try {
    return execFileSync("ldd", ["/bin/sh"], { encoding: "utf8", stdio: "pipe" }).match(/\/\S+/g) ?? [];
  } catch {
    return [];
  }
}

export function fileSystemOf(request: LaunchRequest, ofNode: readonly TaskMount[]): Result<FileSystem> {
  const volumes = request.mounts.map((mount) => ({ ...mount, taskPath: resolve("/", mount.taskPath) }));
  if (volumes.some(({ taskPath }) => taskPath.length > PATH_LENGTH_MAX))
    return err("invalid", `the destination of a volume may have at most ${PATH_LENGTH_MAX} characters`);
  const names = volumes.reduce((sum, { taskPath }) => sum + taskPath.split("/").length - 1, 0);
  if (names > DESTINATION_NAMES_MAX)
    return err(
      "invalid",
      `the destinations of a task's volumes may have at most ${DESTINATION_NAMES_MAX} path segments in total, but have ${names}`,
    );
  const shared = bindMount(request.allocDirectory, isolatedDirectories.alloc, false);
  const mounts = [...ofNode, shared, ...networkFiles(request), ...volumes].toSorted(
    (left, right) => left.taskPath.length - right.taskPath.length,
  );
  const reserved = mounts.find(({ taskPath }) => isReserved(taskPath));
  if (reserved) return err("invalid", `nothing can be mounted at ${reserved.taskPath}; choose another destination`);
  const byPath = indexByPath(mounts);
  const { nested, inRoot } = classify(mounts, volumes, byPath);
  const file = nested.find(isSingleFile);
  if (file)
    return err(
      "denied",
      `cannot mount the single file ${file.taskPath} inside /alloc or a volume; choose another destination`,
    );
  const files = {
    root: realpathSync(request.taskDirectory),
    mounts,
    byPath,
    nested,
    inRoot,
    hidden: ["/private", ...otherAllocations(request, ofNode)],
  };
  // Links in the node's own folders, such as /etc/resolv.conf, are normally trusted. Volumes are checked again without
  // that exception, because a job could use such a link to redirect a volume.
  const linked =
    [...KERNEL_FOLDERS, ...mounts.map(({ taskPath }) => taskPath)].find((path) => isLinked(files, path, ofNode)) ??
    volumes.find(({ taskPath }) => isLinked(files, taskPath, []))?.taskPath;
  if (linked === undefined) return ok(files);
  return err(
    "denied",
    `cannot mount ${linked}, because that path has a symbolic link; remove it, or choose another path`,
  );
}

/** A volume in a folder such as /local counts as nested, so that this folder can keep belonging to the task. */
function classify(
  mounts: readonly TaskMount[],
  volumes: readonly TaskMount[],
  byPath: FileSystem["byPath"],
): Pick<FileSystem, "nested" | "inRoot"> {
  const changeable = indexByPath([...mounts.filter(({ isReadOnly }) => !isReadOnly), ...volumes]);
  const isInRoot = ({ taskPath }: TaskMount): boolean => !innermost(byPath, dirname(taskPath));
  const deep = new Set(
    volumes.filter((each) => isInRoot(each) && dirname(each.taskPath) !== "/" && !isSingleFile(each)),
  );
  return {
    nested: mounts.filter((mount) => deep.has(mount) || innermost(changeable, dirname(mount.taskPath))),
    inRoot: mounts.filter((mount) => !deep.has(mount) && isInRoot(mount)),
  };
}

export function isSingleFile({ hostPath }: TaskMount): boolean {
  return statSync(hostPath, { throwIfNoEntry: false })?.isDirectory() === false;
}

function isReserved(taskPath: string): boolean {
  return taskPath === "/" || KERNEL_FOLDERS.some((folder) => isWithin(folder, taskPath));
}

function networkFiles({ network, resolvFile }: LaunchRequest): TaskMount[] {
  const files = { "/etc/hosts": network?.hostsFile, "/etc/resolv.conf": network?.resolvFile ?? resolvFile };
  return Object.entries(files).flatMap(([taskPath, hostPath]) => (hostPath ? [bindMount(hostPath, taskPath)] : []));
}

/**
 * Returns the paths at which a task would see the folder of all allocations, if that is below a mount such as /usr or
 * /etc. They must be hidden, because tasks share the user nobody and could read each other's secrets.
 */
function otherAllocations(request: LaunchRequest, ofNode: readonly TaskMount[]): string[] {
  const all = realpathSync(dirname(dirname(request.taskDirectory)));
  return ofNode.flatMap(({ hostPath, taskPath }) => {
    const real = realpathSync(hostPath);
    return isWithin(real, all) ? [join(taskPath, relative(real, all))] : [];
  });
}

/**
 * Says whether the path to a mount point contains a symbolic link. An artifact or an earlier run may have left one,
 * which would make runc mount something in another place.
 */
function isLinked(files: FileSystem, mountPoint: string, trusted: readonly TaskMount[]): boolean {
  const parent = mountOf(files, dirname(mountPoint));
  if (trusted.includes(parent)) return false;
  const pinned = pinInside(parent.hostPath, relative(parent.taskPath, mountPoint));
  if (pinned.ok) pinned.value[Symbol.dispose]();
  return !pinned.ok && pinned.failure.code !== "not_found";
}

function indexByPath(mounts: readonly TaskMount[]): FileSystem["byPath"] {
  return new Map(mounts.map((mount) => [resolve("/", mount.taskPath), mount]));
}

/** Finds the mount at a normalized path, or the nearest one above it. */
function innermost(byPath: FileSystem["byPath"], path: string): TaskMount | undefined {
  for (let end = path.length; end > 0; end = path.lastIndexOf("/", Math.min(end - 1, PATH_LENGTH_MAX))) {
    const mount = byPath.get(path.slice(0, end));
    if (mount) return mount;
  }
  return undefined;
}

export function mountOf({ root, byPath }: FileSystem, path: string): TaskMount {
  return innermost(byPath, path) ?? bindMount(root, "/", false);
}

/**
 * Creates a missing folder if it lies in a writable mount. A failure is ignored here, because it is reported when the
 * folder is entered.
 */
export function makeInside(files: FileSystem, folder: string, owner?: Owner): void {
  const { hostPath, taskPath, isReadOnly } = mountOf(files, dirname(folder));
  if (isReadOnly || isReserved(folder)) return;
  const made = pinInside(hostPath, relative(taskPath, folder), { createsFolders: true, owner });
  if (made.ok) made.value[Symbol.dispose]();
}

/** Finds the program for a command, and returns its path as the task sees it. */
export function findInside(files: FileSystem, command: string, path: string): Result<string> {
  const budget = { steps: SEARCH_STEPS_MAX };
  const candidates = binaryCandidates({ command, taskDirectory: "/", path });
  const found = candidates.find((each) => hasFile(files, resolve(each), budget));
  if (found !== undefined) return ok(found);
  if (budget.steps < 0)
    return err(
      "not_found",
      `the PATH has too many folders or links to search for "${command}"; write its absolute path`,
    );
  return err("not_found", `binary "${command}" could not be found in the task's directory or in the node's chroot_env`);
}

/** Whether the task sees a file or a link at `path`. */
function hasFile(files: FileSystem, path: string, budget: Budget): boolean {
  const folder = resolvedFolder(files, dirname(path), budget);
  return folder !== undefined && entryAt(files, join(folder, basename(path)), budget)?.stats.isDirectory() === false;
}

/** Follows links as the task would. If the kernel followed them here, the task would learn which files the node has. */
function resolvedFolder(files: FileSystem, path: string, budget: Budget): string | undefined {
  const names = path.split("/").reverse();
  let folder = "/";
  for (let name = names.pop(); name !== undefined; name = names.pop()) {
    if (--budget.steps < 0) return undefined;
    const next = join(folder, name);
    // A missing folder does not end the search, because the parents of mount points are created later.
    const target = entryAt(files, next, budget)?.target;
    if (target === undefined) folder = next;
    else if (isAbsolute(target)) folder = "/";
    names.push(...(target?.split("/").reverse() ?? []));
  }
  return folder;
}

/** Examines a path whose folders contain no links. */
function entryAt(
  files: FileSystem,
  path: string,
  budget: Budget,
): { stats: Stats; target: string | undefined } | undefined {
  const { hostPath, taskPath } = mountOf(files, path);
  const within = relative(taskPath, path);
  try {
    if (within === "") return { stats: statSync(hostPath), target: undefined };
    using folder = orThrow(pinInside(hostPath, dirname(within), { budget }));
    const entry = join(folder.path, basename(within));
    const stats = lstatSync(entry);
    return { stats, target: stats.isSymbolicLink() ? readlinkSync(entry) : undefined };
  } catch {
    return undefined;
  }
}
