import {
  chmodSync,
  chownSync,
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { err, type Failure, meansNodeTrouble, ok, type Result } from "#core/base";
import { makeNew, OTHERS_MAY_WRITE, type Owner } from "#client/confined";
import { disarmTree } from "./disarm-tree.ts";

/** The folders of an allocation. All its tasks share `alloc/data`, `alloc/logs` and `alloc/tmp`. */
export interface AllocPlaces {
  readonly root: string;
  readonly shared: string;
  readonly logs: string;
}

/** The folders of a task, inside its allocation. */
export interface TaskPlaces {
  readonly root: string;
  readonly local: string;
  readonly secrets: string;
  readonly private: string;
  readonly tmp: string;
}

export function allocPlaces(allocDirectory: string, allocId: string): AllocPlaces {
  const root = join(allocDirectory, allocId);
  return { root, shared: join(root, "alloc"), logs: join(root, "alloc", "logs") };
}

/**
 * Whether a task with this name can have its own folder. The name must be a valid file name, and must differ from that
 * of the shared folder `alloc`.
 */
export function isTaskFolder(task: string): boolean {
  return !["", ".", "..", "alloc"].includes(task) && !/[/\0]/.test(task);
}

export function taskPlaces(alloc: AllocPlaces, task: string): TaskPlaces {
  const root = join(alloc.root, task);
  return {
    root,
    local: join(root, "local"),
    secrets: join(root, "secrets"),
    private: join(root, "private"),
    tmp: join(root, "tmp"),
  };
}

/**
 * Only the owner may write to a task's folders. Otherwise, another user could plant a program that the next run of the
 * task would start.
 */
const FOLDER_MODE = 0o755;
/** As in /tmp, everybody may create files, and only their owners may remove them. */
const COMMON_MODE = 0o1777;
const SECRET_MODE = 0o700;
/** Other users may pass through the allocation's folder, but not list it. */
const ROOT_MODE = 0o711;
const GROUP_ROOT_MODE = 0o710;

/**
 * Creates the folder of an allocation if it is missing, and closes it to the users of the node, except for the members
 * of the group `gid`. Its owner stays the agent, because an owner could open it again or replace the folders in it.
 */
export function closeAllocDirectory(places: AllocPlaces, gid?: number): Result<void> {
  return attempt(`the allocation's directory ${places.root}`, () => {
    makeRoot(places);
    if (gid !== undefined) chownSync(places.root, ownUser().uid, gid);
    chmodSync(places.root, gid === undefined ? SECRET_MODE : GROUP_ROOT_MODE);
  });
}

/**
 * Creates the folders of an allocation. `users` are the users that the tasks run as, without the agent's own user. If
 * there is only one, it owns the shared folders. If there are several, everybody may write to the shared folders.
 */
export function makeAllocDirectory(places: AllocPlaces, users: readonly Owner[] = []): Result<void> {
  const mode = users.length > 1 ? COMMON_MODE : FOLDER_MODE;
  return attempt(`the allocation's directory ${places.root}`, () => {
    makeRoot(places);
    for (const folder of sharedFolders(places)) make(folder, mode, users.length === 1 ? users[0] : undefined);
  });
}

/**
 * Creates the folders of an allocation with containers. The shared folders are writable for all users, because an image
 * chooses its own user.
 */
export function makeContainerAllocDirectory(places: AllocPlaces): Result<void> {
  return attempt(`the allocation's directory ${places.root}`, () => {
    makeRoot(places);
    for (const folder of sharedFolders(places)) make(folder, COMMON_MODE);
  });
}

/** Creates the folders of a task that are open to every user in its container, and closed to the users of the node. */
export function makeContainerDirectory(places: TaskPlaces): Result<void> {
  return attempt(`the task's directory ${places.root}`, () => {
    for (const folder of [places.root, places.private]) make(folder, SECRET_MODE);
    chmodSync(places.root, SECRET_MODE);
    for (const folder of [places.local, places.secrets, places.tmp]) make(folder, COMMON_MODE);
  });
}

function sharedFolders({ shared, logs }: AllocPlaces): string[] {
  return [shared, join(shared, "data"), logs, join(shared, "tmp")];
}

/**
 * Creates the folder of an allocation. Refuses one that another user has created first, which is possible if the parent
 * folder is open to everybody, like /tmp.
 */
function makeRoot({ root }: AllocPlaces): void {
  const found = lstatSync(root, { throwIfNoEntry: false });
  if (found && found.uid !== ownUser().uid) throw new Error(`it belongs to another user (${found.uid})`);
  make(root, ROOT_MODE);
}

/** Creates the folders of a task. `owner` is the user that the task runs as, if it is not the agent's own. */
export function makeTaskDirectory(places: TaskPlaces, owner?: Owner): Result<void> {
  return attempt(`the task's directory ${places.root}`, () => {
    for (const folder of [places.root, places.local, places.tmp]) make(folder, FOLDER_MODE, owner);
    make(places.private, SECRET_MODE);
    make(places.secrets, SECRET_MODE, owner);
  });
}

/** Whether an allocation has the data of its sticky disk, which it has from its start until `handOnData`. */
export function hasData({ shared }: AllocPlaces): boolean {
  return existsSync(join(shared, "data"));
}

/**
 * Moves the data of an ended allocation to its replacement (`ephemeral_disk.sticky`): the folder `alloc/data`, and the
 * folder `local` of each task. If a folder is missing, it has been moved before. Other users cannot reach the data until
 * `admitData` has run. A passing fault of the node undoes the move, because the replacement may be stopped before the
 * next attempt, and a part of the data would then be taken for all of it.
 */
export function handOnData(from: AllocPlaces, to: AllocPlaces, tasks: readonly string[]): Result<void> {
  const data = (places: AllocPlaces): string => join(places.shared, "data");
  const ofTasks = tasks
    .filter(isTaskFolder)
    .map((task) => [taskPlaces(from, task).local, taskPlaces(to, task).local] as const);
  const pairs = [[data(from), data(to)] as const, ...ofTasks].filter(([old]) => existsSync(old));
  if (pairs.length === 0) return ok(undefined);
  return attempt(`the data of ${to.root}`, () => {
    const isNew = !existsSync(to.root);
    const moved: (typeof pairs)[number][] = [];
    try {
      makeRoot(to);
      chmodSync(to.root, SECRET_MODE);
      for (const [, target] of pairs) mkdirSync(dirname(target), { recursive: true });
      for (const [old, target] of pairs) {
        rmSync(target, { recursive: true, force: true });
        renameSync(old, target);
        moved.push([old, target]);
      }
    } catch (cause) {
      // No attempt follows any other failure, and the replacement is better off with a part than with nothing.
      if (!meansNodeTrouble((cause as NodeJS.ErrnoException).code ?? "")) throw cause;
      for (const [old, target] of moved) renameSync(target, old);
      if (isNew) rmSync(to.root, { recursive: true, force: true });
      throw cause;
    }
  });
}

/**
 * Removes setuid bits and device files from the data of a previous allocation, because they would let a user of the
 * node become another user. It then opens the allocation's folder, unless that `staysClosed`. Such a folder must not be
 * open even for a moment, because a process that has entered a folder below it keeps its access.
 */
export async function admitData({ root }: AllocPlaces, { staysClosed = false } = {}): Promise<Result<void>> {
  try {
    const found = lstatSync(root, { throwIfNoEntry: false });
    if (found === undefined || (found.mode & 0o777) !== SECRET_MODE) return ok(undefined);
    if (process.platform === "linux" && ownUser().uid === 0) await disarmTree(root);
    if (!staysClosed) chmodSync(root, ROOT_MODE);
    return ok(undefined);
  } catch (cause) {
    return err("io", `cannot check the data in ${root} for setuid files: ${(cause as Error).message}`);
  }
}

/**
 * Creates a folder, or corrects the mode and the owner of an existing one. An existing folder may be writable for other
 * users, or may come from a task that ran as another user. Tasks can replace these folders with symbolic links, so
 * links are refused, and the changes are made through a descriptor.
 */
function make(folder: string, mode: number, owner: Owner = ownUser()): void {
  const isNew = makeNew(folder, SECRET_MODE);
  if (!isNew && !lstatSync(folder).isDirectory()) throw new Error(`${folder} is not a directory any more`);
  const descriptor = openSync(folder, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    const found = fstatSync(descriptor);
    if (isNew || (found.mode & OTHERS_MAY_WRITE) !== (mode & OTHERS_MAY_WRITE)) fchmodSync(descriptor, mode);
    if (found.uid !== owner.uid) fchownSync(descriptor, owner.uid, owner.gid);
  } finally {
    closeSync(descriptor);
  }
}

export function isDiskFull({ cause }: Failure): boolean {
  return ["ENOSPC", "EDQUOT"].includes((cause as NodeJS.ErrnoException | undefined)?.code ?? "");
}

function ownUser(): Owner {
  return { uid: process.geteuid?.() ?? 0, gid: process.getegid?.() ?? 0 };
}

function attempt(what: string, act: () => void): Result<void> {
  try {
    act();
    return ok(undefined);
  } catch (cause) {
    return err("io", `cannot create ${what}: ${(cause as Error).message}`, { cause: cause as Error });
  }
}
