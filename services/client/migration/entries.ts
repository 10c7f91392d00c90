/**
 * The frames in which data moves between nodes. They describe a walk through folders: `tree` and `folder` enter a folder,
 * `leave` returns from it, and frames without an event carry the content of the last `file`. An entry has only a name and no
 * path, so it cannot refer to anything outside the current folder. Without the frame `end`, the data is incomplete.
 */
import { failure, FailureError } from "#core/base";
import type { AnswerFrame } from "#core/rpc";
import { isTaskFolder } from "#client/task";

export const DEPTH_MAX = 100;
/** Metadata and content up to this size are read and written directly. A trip to the thread pool would take longer. */
export const SMALL_BYTES = 32 * 1024;

type Kind = "tree" | "folder" | "leave" | "file" | "symlink" | "hardlink" | "skipped" | "end";

export interface Details {
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly mtimeMs: number;
  /** The target of a symbolic link, or a key that all names of a file with hard links share. */
  readonly link: string;
}

/** Returns the folders that are migrated, relative to the folder of their allocation. */
export function treesOf(tasks: readonly string[]): string[] {
  return ["alloc/data", ...tasks.filter(isTaskFolder).map((task) => `${task}/local`)];
}

export function entry(kind: Kind, name = "", stats?: Omit<Details, "link">, link = ""): AnswerFrame {
  const details = stats && { mode: stats.mode, uid: stats.uid, gid: stats.gid, mtimeMs: stats.mtimeMs, link };
  return { fileEvent: kind, file: name, offset: 0, data: details ? Buffer.from(JSON.stringify(details)) : null };
}

export function detailsOf({ data }: AnswerFrame): Details {
  const details = JSON.parse(Buffer.from(data ?? []).toString()) as Details;
  const { mode, uid, gid, mtimeMs, link } = details;
  if ([mode, uid, gid, mtimeMs].every(Number.isFinite) && typeof link === "string") return details;
  throw malformed("an entry without an owner, a mode or a time");
}

export function malformed(what: string): FailureError {
  return new FailureError(failure("corrupt", `the other node has sent ${what}`));
}

export function tooLarge(what: string): FailureError {
  return new FailureError(failure("too_large", `it has more than ${what}`));
}
