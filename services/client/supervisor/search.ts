/** Searches /proc for processes that no file names. On systems without /proc, nothing is found. */
import { existsSync, readdirSync, readFileSync, readlinkSync, realpathSync, statSync } from "node:fs";
import { identify, type ProcessIdentity } from "#client/process";

export const SUPERVISOR_TITLE = "drover-supervisor";
/** The kernel keeps only the first 15 bytes of a title as the name of the process. */
const SUPERVISOR_NAME = `${SUPERVISOR_TITLE.slice(0, 15)}\n`;

/** Returns the processes of this user that match. */
export function findOwnProcesses(matches: (pid: number) => boolean): ProcessIdentity[] {
  const pids = existsSync("/proc/self/cmdline") ? readdirSync("/proc").map(Number).filter(Boolean) : [];
  return pids
    .filter((pid) => unlessGone(() => statSync(`/proc/${pid}`).uid === process.geteuid?.() && matches(pid)))
    .flatMap((pid) => identify(pid) ?? []);
}

/** Finds supervisors by the folder of their runs, which they keep open. Their title has replaced their arguments. */
export function findSupervisors(runs: string): ProcessIdentity[] {
  return findOwnProcesses(
    (pid) => readFileSync(`/proc/${pid}/comm`, "utf8") === SUPERVISOR_NAME && holdsOpen(pid, runs),
  );
}

/**
 * Compares paths first, because another file may be on a disk that hangs. The path alone is not enough, because it can
 * mean another folder in a container.
 */
function holdsOpen(pid: number, folder: string): boolean {
  const [path, wanted] = [realpathSync(folder), statSync(folder)];
  const leadsThere = (link: string): boolean => {
    if (readlinkSync(link) !== path) return false;
    const { dev, ino } = statSync(link);
    return dev === wanted.dev && ino === wanted.ino;
  };
  return readdirSync(`/proc/${pid}/fd`).some((name) => unlessGone(() => leadsThere(`/proc/${pid}/fd/${name}`)));
}

/** Processes and their files can disappear at any moment of a search. */
function unlessGone(check: () => boolean): boolean {
  try {
    return check();
  } catch {
    return false;
  }
}
