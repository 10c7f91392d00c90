import {
  chmodSync,
  chownSync,
  closeSync,
  constants,
  fstatSync,
  mkdirSync,
  openSync,
  readlinkSync,
  readSync,
  realpathSync,
  type Stats,
} from "node:fs";
import { isAbsolute, join, sep } from "node:path";
import { err, ok, type Result } from "#core/base";
import { codeOf, systemFailure } from "./failure.ts";
import { closeFile, PATH_ONLY } from "./free-files.ts";

const IS_LINUX = process.platform === "linux";
const PIN_FLAGS = IS_LINUX ? PATH_ONLY : constants.O_RDONLY | constants.O_NONBLOCK;
/** The bits of a mode that let anybody but the owner write. */
export const OTHERS_MAY_WRITE = 0o022;
const FOLDER_MODE = 0o755;
const LINKS_MAX = 40;
/** The maximum number of names in one path and the targets of its links. Empty names and `.` cost time, so they count. */
const STEPS_MAX = 256;
/** The length of the longest path that Linux accepts. With links, a short path could lead to a much longer one. */
export const PATH_LENGTH_MAX = 4096;

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** A file or folder that is known to be inside the root. It holds a descriptor until it is disposed. */
export interface Pinned extends Disposable {
  /**
   * On Linux, this path leads to the same file even if another one takes its name. Other systems have no such paths, so
   * there it is the ordinary path.
   */
  readonly path: string;
  readonly descriptor: number;
  /** The path from the root, without links. */
  readonly within: string;
  readonly stats: Stats;
}

/** A limit that several calls share. Each name that is looked at reduces it. */
export interface Budget {
  steps: number;
}

export interface PinOptions {
  /** Whether to follow symbolic links that stay inside the root. By default, every link is refused. */
  readonly followsLinks?: boolean;
  /** Whether the path names a folder that is created, with its parents, if it is missing. */
  readonly createsFolders?: boolean;
  /** The owner of the folders that are created. */
  readonly owner?: Owner | undefined;
  readonly budget?: Budget;
}

/**
 * Finds a path inside `root`, or fails with `denied` if it leads out. The path is relative to the root, or absolute and below
 * it. Each name is opened in the folder that was opened before, and the kernel never follows a link or `..`. The path of the
 * root itself is trusted, so tasks must not be able to change it.
 */
export function pinInside(root: string, path: string, options: PinOptions = {}): Result<Pinned> {
  if (path.includes("\0")) return err("bad_request", "a path must not contain a NUL character");
  const trail: Pinned[] = [];
  try {
    trail.push(pin(root, "", constants.O_DIRECTORY));
    if (walk(root, path, trail, options)) return ok(trail.pop() as Pinned);
    return err("denied", `'${path}' is outside of sandbox`);
  } catch (cause) {
    return systemFailure("open", path, cause);
  } finally {
    release(trail);
  }
}

/** Extends the trail from the root to the end of the path. Returns false if the path leaves the root. */
function walk(root: string, path: string, trail: Pinned[], options: PinOptions): boolean {
  let names = namesOf(root, path);
  for (let steps = 0, links = 0; names !== undefined; steps++) {
    const name = names.shift();
    if (name === undefined) return true;
    if (steps === STEPS_MAX || (options.budget && --options.budget.steps < 0)) throw systemError("ENAMETOOLONG");
    if (name === "" || name === ".") continue;
    if (name === "..") {
      release(trail.splice(-1));
      if (trail.length === 0) return false;
      continue;
    }
    const folder = trail.at(-1) as Pinned;
    if (enter(folder, name, trail, options)) continue;
    if (!options.followsLinks) throw new Error("a symbolic link is in the way");
    if (++links > LINKS_MAX) throw systemError("ELOOP");
    const target = readlinkSync(join(folder.path, name));
    if (isAbsolute(target)) release(trail.splice(1));
    names = namesOf(root, target)?.concat(names);
  }
  return false;
}

/** Adds an entry of a folder to the trail. Returns false if the entry is a symbolic link. */
function enter(folder: Pinned, name: string, trail: Pinned[], { createsFolders, owner }: PinOptions): boolean {
  // `join` would normalize the whole path again at every step.
  const within = folder.within === "" ? name : folder.within + sep + name;
  if (within.length > PATH_LENGTH_MAX) throw systemError("ENAMETOOLONG");
  const path = join(folder.path, name);
  const isNew = createsFolders === true && makeNew(path, FOLDER_MODE);
  const entry = pinUnlessLink(path, within);
  if (entry === undefined) return false;
  trail.push(entry);
  if (createsFolders && !entry.stats.isDirectory()) throw systemError("ENOTDIR");
  if (isNew) chmodSync(entry.path, FOLDER_MODE);
  if (isNew && owner) chownSync(entry.path, owner.uid, owner.gid);
  return true;
}

function pinUnlessLink(path: string, within: string): Pinned | undefined {
  try {
    const entry = pin(path, within, constants.O_NOFOLLOW);
    if (!entry.stats.isSymbolicLink()) return entry;
    release([entry]);
  } catch (cause) {
    if (codeOf(cause) !== "ELOOP") throw cause;
  }
  return undefined;
}

function pin(path: string, within: string, flags: number): Pinned {
  const descriptor = openSync(path, PIN_FLAGS | flags);
  const stats = fstatSync(descriptor);
  return {
    path: IS_LINUX ? `/proc/self/fd/${descriptor}` : path,
    descriptor,
    within,
    stats,
    [Symbol.dispose]: () => (stats.isFile() ? closeFile(descriptor) : closeSync(descriptor)),
  };
}

/** Splits a path into names. Returns undefined for an absolute path that does not begin with the root. */
function namesOf(root: string, path: string): string[] | undefined {
  if (!isAbsolute(path)) return path.split(sep);
  const prefix = isWithin(root, path) ? root : realpathSync(root);
  return isWithin(prefix, path) ? path.slice(prefix.length).split(sep) : undefined;
}

function release(entries: readonly Pinned[]): void {
  for (const entry of entries) entry[Symbol.dispose]();
}

function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

/** Says whether `path` is `root` or below it. Both must be normalized, because they are compared only as strings. */
export function isWithin(root: string, path: string): boolean {
  return path === root || path.startsWith(root.endsWith(sep) ? root : root + sep);
}

/** Creates a folder. Returns false if something already has its name. */
export function makeNew(folder: string, mode: number): boolean {
  try {
    mkdirSync(folder, mode);
    return true;
  } catch (cause) {
    if (codeOf(cause) === "EEXIST") return false;
    throw cause;
  }
}

/**
 * Reads a regular file up to the size that it had when it was pinned, because the task may have enlarged it since. The
 * file is opened with O_NONBLOCK, because `open` would otherwise wait if the task held a file lease.
 */
export function readPinned({ path, stats }: Pinned): Buffer {
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const content = Buffer.allocUnsafe(stats.size);
    return content.subarray(0, readSync(descriptor, content));
  } finally {
    closeSync(descriptor);
  }
}
