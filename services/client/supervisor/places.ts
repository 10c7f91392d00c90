import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The limit for the path of a socket. Linux allows 108 bytes (see unix(7)), and macOS 104. */
const SOCKET_PATH_MAX = 100;

/** The files of a supervisor. Everything is in `directory`, which only its user may enter. */
export interface SupervisorPlaces {
  readonly directory: string;
  readonly runs: string;
  readonly socket: string;
  readonly watchdogSocket: string;
  readonly log: string;
  /** Contains the pid and the start time of the supervisor. */
  readonly self: string;
}

export function supervisorPlaces(directory: string): SupervisorPlaces {
  const isLong = Buffer.byteLength(join(directory, "socket")) > SOCKET_PATH_MAX;
  const sockets = isLong ? farDirectory(directory) : directory;
  return {
    directory,
    runs: join(directory, "runs"),
    socket: join(sockets, "socket"),
    watchdogSocket: join(sockets, "watchdog"),
    log: join(directory, "supervisor.log"),
    self: join(directory, "supervisor.json"),
  };
}

/**
 * Returns a folder with a short path for the socket. A symbolic link in `directory` points to that folder. The folder's
 * name is random, because any user could create a folder with a predictable name first and so keep all tasks from
 * starting.
 */
function farDirectory(directory: string): string {
  const link = join(directory, "socket-folder");
  const known = lstatSync(link, { throwIfNoEntry: false }) && readlinkSync(link);
  if (known !== undefined && (isPrivate(known) || !existsSync(known))) return known;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const folder = mkdtempSync(join(tmpdir(), "drover-supervisor-"));
  rmSync(link, { force: true });
  symlinkSync(folder, link);
  return folder;
}

/**
 * Whether a folder belongs to this user and nobody else can have written to it. In the temporary folder, any user can
 * create a folder with the expected name first.
 */
export function isPrivate(folder: string): boolean {
  const stats = lstatSync(folder, { throwIfNoEntry: false });
  if (stats === undefined || !stats.isDirectory()) return false;
  return (stats.mode & 0o022) === 0 && stats.uid === (process.geteuid?.() ?? stats.uid);
}

/** The files of one run. Their names are `base` with a suffix. */
export interface RunPlaces {
  readonly base: string;
  readonly stdout: string;
  readonly stderr: string;
  readonly record: string;
  /** The record as it was when the shell had started. It is used if `record` is damaged or missing. */
  readonly copy: string;
  readonly shell: string;
  readonly pid: string;
  readonly exit: string;
}

export function runPlaces(runs: string, runId: string): RunPlaces {
  const base = join(runs, runId);
  return {
    base,
    stdout: `${base}.out`,
    stderr: `${base}.err`,
    record: `${base}.json`,
    copy: `${base}.copy`,
    shell: `${base}.shell`,
    pid: `${base}.pid`,
    exit: `${base}.exit`,
  };
}

/** Returns the id of the run to which the pipe at `path` belongs. */
export function runOfPipe(path: string): string | undefined {
  return /\/([^/]+)\.(?:out|err)$/.exec(path)?.[1];
}

/** Lists the runs that have a record or its copy. */
export function recordedRuns(runs: string): string[] {
  const names = existsSync(runs) ? readdirSync(runs) : [];
  return [...new Set(names.flatMap((name) => /^(.+)\.(?:json|copy)$/.exec(name)?.[1] ?? []))];
}

/** Returns the built program of the supervisor, even if this module runs from TypeScript. */
export function supervisorEntry(): string {
  const here = dirname(fileURLToPath(import.meta.url));
  const built = join(here, "main.js");
  if (existsSync(built)) return built;
  return join(here, "../../../dist/services/client/supervisor/main.js");
}

/** Returns the absolute path of a tool on this machine, or undefined if it is not on `path`. */
export function findTool(name: string, path = process.env["PATH"] ?? "/usr/bin:/bin"): string | undefined {
  return path
    .split(delimiter)
    .map((folder) => join(folder, name))
    .find((file) => existsSync(file));
}

/**
 * Reads an integer from a file. Returns undefined unless the content matches `complete`, which by default needs a final
 * newline.
 */
export function readNumber(path: string, complete = /^\d+\n$/): number | undefined {
  // Callers poll for files that do not exist yet, and throwing an error costs much more than this check.
  if (!existsSync(path)) return undefined;
  try {
    const text = readFileSync(path, "utf8");
    return complete.test(text) ? Number(text) : undefined;
  } catch {
    return undefined;
  }
}
