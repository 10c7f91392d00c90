import { chmodSync, constants, type Stats, statSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { pinInside } from "#client/confined";

/** The length of the longest variable that Linux passes to a program. */
const SEARCH_PATH_LENGTH_MAX = 128 * 1024;
const SEARCHED_FOLDERS_MAX = 512;
/** No file has a longer name, so a longer command cannot be on the PATH. */
const FILE_NAME_LENGTH_MAX = 255;

/** The command to search for, and where to search. */
export interface BinarySearch {
  readonly command: string;
  readonly taskDirectory: string;
  /** The PATH variable of the task. */
  readonly path: string;
  /** The user id that will run the command. Root (0) may run a file if any of its execute bits is set. */
  readonly uid: number;
}

/**
 * Finds the program for a command. An absolute path is used as it is. Anything else is searched for in the task's
 * directory (first in `local/`), and then on the PATH. If a file was found but may not be executed, the error says so.
 */
export function findBinary(search: BinarySearch): Result<string> {
  let refusal: string | undefined;
  const path = foldersOf(search.path).filter(maySearch).join(":");
  for (const candidate of binaryCandidates({ ...search, path })) {
    const found = statOf(candidate);
    if (found === undefined) continue;
    const problem = typeof found === "string" ? found : problemOf(found, search.uid);
    if (problem === undefined) return ok(candidate);
    refusal ??= `binary "${candidate}" ${problem}`;
  }
  return err("not_found", refusal ?? `binary "${search.command}" could not be found${adviceFor(search.command)}`);
}

function adviceFor(command: string): string {
  if (command.includes(" ")) return "; write only the program in command, and its arguments in args";
  const isRelativePath = !isAbsolute(command) && command.includes("/");
  return isRelativePath ? " in the task's directory; write an absolute path for a program of the node" : "";
}

/**
 * An agent often inherits a PATH with folders of another user. Such a folder must not be named in an error as if it held
 * the program. Looking up `.` needs the same permission as looking up any other name.
 */
function maySearch(folder: string): boolean {
  return typeof statOf(`${folder}/.`) === "object";
}

/** Makes a file in the task's folder executable, because a program that was downloaded as an artifact is not. */
export function makeExecutable(taskDirectory: string, path: string): void {
  const pinned = pinInside(taskDirectory, path);
  if (!pinned.ok) return;
  using file = pinned.value;
  const { mode, nlink } = file.stats;
  // The file becomes executable for every user who can read it. A file with several hard links keeps its mode, because
  // it may belong to the node.
  if (file.stats.isFile() && nlink === 1 && (mode & 0o111) === 0)
    chmodSync(file.path, (mode & 0o666) | ((mode & 0o444) >> 2));
}

export function binaryCandidates({ command, taskDirectory, path }: Omit<BinarySearch, "uid">): string[] {
  if (isAbsolute(command)) return [command];
  const inTask = [join(taskDirectory, "local", command), join(taskDirectory, command)];
  if (command.includes("/") || command.length > FILE_NAME_LENGTH_MAX) return inTask;
  return [...inTask, ...foldersOf(path).map((folder) => join(folder, command))];
}

/** The search blocks the agent. The servers cannot limit it, because a template may set the PATH. */
function foldersOf(path: string): string[] {
  if (path.length > SEARCH_PATH_LENGTH_MAX) return [];
  return [...new Set(path.split(":"))].filter(isAbsolute).slice(0, SEARCHED_FOLDERS_MAX);
}

/**
 * Examines a file. Returns undefined if it does not exist, and an error message if it cannot be examined, for example
 * because the name is too long.
 */
function statOf(path: string): Stats | string | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false });
  } catch (cause) {
    return `cannot be examined (${(cause as NodeJS.ErrnoException).code})`;
  }
}

function problemOf(found: Stats, uid: number): string | undefined {
  if (found.isDirectory()) return "is a directory";
  if (!found.isFile()) return "is not a file";
  const mode = (found.mode & 0o777).toString(8).padStart(4, "0");
  return mayExecute(found, uid) ? undefined : `has no execute permission (mode ${mode})`;
}

function mayExecute(found: Stats, uid: number): boolean {
  const anyone = constants.S_IXUSR | constants.S_IXGRP | constants.S_IXOTH;
  if (uid === 0) return (found.mode & anyone) !== 0;
  if (found.uid === uid) return (found.mode & constants.S_IXUSR) !== 0;
  return (found.mode & (constants.S_IXGRP | constants.S_IXOTH)) !== 0;
}
