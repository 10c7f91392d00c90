import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { platform } from "node:os";
import { processStat } from "./stat.ts";

/** Identifies a process uniquely. A pid can be reused, but `start` then differs, even across reboots. */
export interface ProcessIdentity {
  readonly pid: number;
  readonly start: string;
}

/**
 * All processes of a task: the members of a control group, the process group that `first` leads, or the container whose
 * processes end together with `first`. `member` is another process of the group, through which it is found if `first` was killed.
 */
export type ProcessSet =
  | { readonly kind: "cgroup"; readonly cgroup: string }
  | {
      readonly kind: "group" | "container";
      readonly first: ProcessIdentity;
      readonly member?: ProcessIdentity | undefined;
    };

/** Identifies the process that has `pid` now. Returns undefined if there is none, or only a zombie. */
export function identify(pid: number): ProcessIdentity | undefined {
  const start = platform() === "linux" ? startFromProc(pid) : startFromPs(pid);
  return start === undefined ? undefined : { pid, start };
}

/** Whether the process is still alive, and its pid has not passed to another process. */
export function isSame(known: ProcessIdentity): boolean {
  return identify(known.pid)?.start === known.start;
}

/** Whether processes can be looked up now. Without a free file descriptor, all of them seem to be gone, even this one. */
export function canIdentify(): boolean {
  return identify(process.pid) !== undefined;
}

/** Whether the process is known to be gone, as opposed to being impossible to look up. */
export function hasExited(known: ProcessIdentity): boolean {
  return !isSame(known) && canIdentify();
}

/** Whether the process group that `leader` has created still contains `leader` or `member`. */
export function hasGroup(leader: ProcessIdentity, member: ProcessIdentity | undefined): boolean {
  if (isSame(leader)) return true;
  return member !== undefined && isSame(member) && (processStat(member.pid)?.group ?? leader.pid) === leader.pid;
}

/** The boot id is read only once, because it cannot change while this process lives. */
const thisBoot = readBootId();

/** Returns an id that changes with every boot. It is empty if the system does not provide one. */
export function bootId(): string {
  return thisBoot;
}

function readBootId(): string {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  } catch {
    return "";
  }
}

function startFromProc(pid: number): string | undefined {
  const stat = processStat(pid);
  // A process looks like a zombie as soon as its first thread has ended.
  if (stat === undefined || (stat.hasEnded && stat.threadCount <= 1)) return undefined;
  return `${bootId().slice(0, 8)}:${stat.startTicks}`;
}

function startFromPs(pid: number): string | undefined {
  try {
    const answer = execFileSync("ps", ["-o", "state=,lstart=", "-p", String(pid)], { encoding: "utf8" }).trim();
    return answer === "" || answer.startsWith("Z") ? undefined : answer.slice(answer.indexOf(" ") + 1).trim();
  } catch {
    return undefined;
  }
}
