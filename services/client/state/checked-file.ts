import {
  appendFileSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { rename, rm, writeFile } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { crc32c, err, type Logger, ok, type Result } from "#core/base";

const SET_ASIDE_SUFFIX = ".unreadable";

/** The versions of a file that this program can read. It refuses newer and older ones. */
export interface Versions {
  readonly current: number;
  readonly oldest: number;
}

interface Head {
  readonly version: number;
  readonly crc32c: number;
}

const SIZE_MAX = 64 * 1024 * 1024;

/**
 * Replaces the file at `path`. The new file consists of a header line and `body` as JSON. It is written beside the old
 * one and then renamed, so a killed process leaves either the old or the new file. The checksum in the header shows
 * damage after a power failure.
 */
export function writeChecked(path: string, version: number, body: unknown): Result<void> {
  return replace(path, recordOf(version, body), { flush: false });
}

/** Does the same as `writeChecked`, but returns only when the new file would survive a power failure. */
export function writeDurably(path: string, version: number, body: unknown): Result<void> {
  return replace(path, recordOf(version, body), { flush: true });
}

/** Does the same as `writeChecked` without blocking the event loop. Resolves with false if the file was not replaced. */
export async function writeCheckedInBackground(path: string, version: number, body: unknown): Promise<boolean> {
  const beside = `${path}.new`;
  try {
    await writeFile(beside, recordOf(version, body), { mode: 0o600 });
    await rename(beside, path);
    return true;
  } catch {
    await rm(beside, { force: true }).catch(() => undefined);
    return false;
  }
}

function replace(path: string, record: string, { flush }: { readonly flush: boolean }): Result<void> {
  const beside = `${path}.new`;
  try {
    writeFileSync(beside, record, { mode: 0o600, flush });
    renameSync(beside, path);
    if (flush) syncFolder(dirname(path));
    return ok(undefined);
  } catch (cause) {
    // Remove the incomplete file. On a full disk, it would use up the last free space.
    rmSync(beside, { force: true });
    return err("io", `cannot write ${path}: ${(cause as Error).message}`, { cause: cause as Error });
  }
}

/**
 * Creates a private folder, and returns whether it did. It creates no parents, because a data directory that was deleted
 * has lost its lock too. Errors are left to the next write in the folder, which reports them.
 */
export function createMissingFolder(path: string): boolean {
  try {
    mkdirSync(path, { mode: 0o700 });
    return true;
  } catch {
    return false;
  }
}

/** Makes the names of the files in a folder survive a power failure. */
export function syncFolder(path: string): void {
  const descriptor = openSync(path, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Adds a newer body to a file that `writeChecked` has just written. This is much faster than replacing the file, for which ext4
 * starts a write to the disk and waits for the previous one. After a failure, the file must be replaced.
 */
export function appendChecked(path: string, version: number, body: unknown): boolean {
  try {
    appendFileSync(path, recordOf(version, body), { mode: 0o600 });
    return true;
  } catch {
    return false;
  }
}

/**
 * Writes a small body over the content of an existing file. This works on a full disk, unless the file system copies
 * on write. It is only a fallback for `writeChecked`, because a failure can damage the file.
 */
export function overwriteChecked(path: string, version: number, body: unknown): boolean {
  const record = Buffer.from(recordOf(version, body));
  try {
    writeFileSync(path, record, { flag: "r+" });
    truncateSync(path, record.length);
    return true;
  } catch {
    return false;
  }
}

/**
 * Does the same as `overwriteChecked`, but only if the body fits into the file, which keeps its size for the next such
 * write. Nothing may be appended to the file afterwards.
 */
export function overwriteIfItFits(path: string, version: number, body: unknown): boolean {
  const record = Buffer.from(recordOf(version, body));
  try {
    // Readers ignore the padding, as they ignore any incomplete last line.
    const padded = Buffer.alloc(statSync(path).size, " ");
    if (record.copy(padded) < record.length) return false;
    writeFileSync(path, padded, { flag: "r+" });
    return true;
  } catch {
    return false;
  }
}

function recordOf(version: number, body: unknown): string {
  const text = JSON.stringify(body);
  const head: Head = { version, crc32c: crc32c(Buffer.from(text)) };
  return `${JSON.stringify(head)}\n${text}\n`;
}

/**
 * Reads a file that `writeChecked` wrote. Returns undefined if it does not exist. Fails with `corrupt` if it is
 * damaged, and with `conflict` if a version of Drover wrote it that this one cannot read.
 */
export function readChecked(
  path: string,
  versions: Versions,
): Result<{ readonly version: number; readonly body: unknown } | undefined> {
  let content: string;
  try {
    content = readFileSync(path, "utf8");
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code === "ENOENT") return ok(undefined);
    return err(code === "EISDIR" ? "corrupt" : "io", `cannot read ${path}: ${message}`, {
      cause: cause as Error,
      hint: "remove the cause and try again; if the file is lost for good, move it away",
    });
  }
  return parse(path, content, versions);
}

/**
 * Reads a state file that is not essential. A damaged file is renamed to `….unreadable`, logged, and treated as
 * missing. A file of an unsupported version causes a failure and stays in place, because the operator may go back to
 * the release that wrote it. So does a file that cannot be read at the moment, because its content may be intact.
 */
export function readOrSetAside(path: string, versions: Versions, logger: Logger): Result<unknown> {
  const read = readChecked(path, versions);
  if (read.ok) return ok(read.value?.body);
  if (read.failure.code !== "corrupt") return read;
  const aside = path + SET_ASIDE_SUFFIX;
  logger.log("error", `${read.failure.message}; the agent continues without it`, { "set aside as": aside });
  renameSync(path, aside);
  return ok(undefined);
}

/** Removes the damaged version of a file, if there is one. It may be a folder that had taken the place of the file. */
export function removeSetAside(path: string): void {
  rmSync(path + SET_ASIDE_SUFFIX, { force: true, recursive: true });
}

/** Lists the original names of the files that were set aside in a folder. */
export function setAsideIn(folder: string): string[] {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names.filter((name) => name.endsWith(SET_ASIDE_SUFFIX)).map((name) => basename(name, SET_ASIDE_SUFFIX));
}

function parse(path: string, content: string, versions: Versions): Result<{ version: number; body: unknown }> {
  const lines = content.split("\n").slice(0, -1);
  const head = parseHead(lines[0] ?? "");
  if (head === undefined || content.length > SIZE_MAX) return err("corrupt", `${path} is not a state file`);
  if (head.version > versions.current || head.version < versions.oldest) return refuseVersion(path, head, versions);
  // Use the last complete record. Each has two lines, and a process that was killed while appending may have left only
  // a part of one.
  const [lastHead = "", text = ""] = lines.slice(0, lines.length - (lines.length % 2)).slice(-2);
  if (crc32c(Buffer.from(text)) !== parseHead(lastHead)?.crc32c)
    return err("corrupt", `${path} does not match its checksum`);
  return ok({ version: head.version, body: JSON.parse(text) as unknown });
}

function parseHead(line: string): Head | undefined {
  try {
    const head = JSON.parse(line) as Partial<Head>;
    return typeof head.version === "number" && typeof head.crc32c === "number" ? (head as Head) : undefined;
  } catch {
    return undefined;
  }
}

function refuseVersion(path: string, head: Head, versions: Versions): Result<never> {
  const message = `${path} has version ${head.version}; this program reads ${versions.oldest} to ${versions.current}`;
  return err("conflict", message, { hint: "start the release that wrote it, or remove the file to start without it" });
}
