/** Finds out from /proc who waits for the lock of a pipe, and who may hold it. Without /proc, nothing is found. */
import { setImmediate as nextIteration } from "node:timers/promises";
import { cgroupMembers } from "#client/cgroup";
import { hasGroup, identify, type ProcessIdentity, type ProcessSet, processStat } from "#client/process";
import { numbersIn, pathOf, read, sleepIdOf } from "./proc.ts";

/**
 * The kernel functions that take the lock of a pipe to read, open or close it. A thread that waits for a disk sleeps in
 * another function, even if one of these has called it.
 */
const LOCKING = /^(pipe_lock|\w*pipe_read|iter_file_splice_write|splice_from_pipe|fifo_open|pipe_release)\b/;
/** The numbers of splice(2) and sendfile(2), followed by those that 32-bit programs use. */
const SPLICING = new Map([
  ["x64", [275, 40, 313, 187, 239]],
  ["arm64", [76, 71, 340, 187, 239]],
]).get(process.arch);
const THREADS_PER_TURN = 200;

export interface LockWait {
  /** Stays the same until the thread runs again. */
  readonly id: string;
  /** The path of the pipe. It is empty while the pipe is opened or closed, because it has no descriptor then. */
  readonly path: string;
}

export function lockWaitOf(pid: number): LockWait | undefined {
  // The files of a killed process are closed by whichever thread ends last.
  const threads = processStat(pid)?.hasEnded ? numbersIn(`/proc/${pid}/task`) : [pid];
  const thread = threads.find((candidate) => LOCKING.test(read(candidate, "wchan")));
  if (thread === undefined) return undefined;
  const descriptor = Number(read(thread, "syscall").split(" ")[1]);
  return { id: sleepIdOf(thread), path: pathOf(thread, descriptor) };
}

/** A thread that sleeps in splice(2) or sendfile(2). Its id serves to signal its process, even if the first thread has ended. */
export interface Splicer extends ProcessIdentity {
  readonly process: number;
  readonly group: number | undefined;
  /** The files that the arguments of the call name now. Another thread may have replaced these descriptors since. */
  readonly paths: readonly string[];
  /** The content of /proc/PID/cgroup. */
  readonly cgroups: string;
}

/** Searches the processes `pids`, or the whole machine. */
export async function findSplicers(pids: Iterable<number> = numbersIn("/proc")): Promise<Splicer[]> {
  const found: Splicer[] = [];
  let count = 0;
  for (const pid of pids)
    for (const thread of numbersIn(`/proc/${pid}/task`)) {
      if (++count % THREADS_PER_TURN === 0) await nextIteration();
      const [call = "", first, , third] = read(thread, "syscall").split(" ");
      const identity = SPLICING?.includes(Number(call)) && identify(thread);
      if (!identity) continue;
      const paths = [pathOf(thread, Number(first)), pathOf(thread, Number(third))];
      found.push({ ...identity, process: pid, group: processStat(pid)?.group, paths, cgroups: read(thread, "cgroup") });
    }
  return found;
}

export function descendsFrom(pid: number, ancestor: number): boolean {
  let parent = processStat(pid)?.parent;
  while (parent && parent !== ancestor) parent = processStat(parent)?.parent;
  return parent === ancestor;
}

/** Returns a test for the members of `set`, which does not have to search all processes as `membersOf` does. */
export function membershipOf(set: ProcessSet | undefined): (splicer: Splicer) => boolean {
  if (set?.kind === "cgroup") return ({ cgroups }) => cgroups.includes(set.cgroup);
  return ({ group }) => set !== undefined && group === set.first.pid && hasGroup(set.first, set.member);
}

export function* membersOf(sets: readonly ProcessSet[]): Generator<number> {
  const groups = new Set<number | undefined>();
  for (const set of sets) {
    if (set.kind === "cgroup") yield* cgroupMembers(set.cgroup);
    else if (hasGroup(set.first, set.member)) groups.add(set.first.pid);
  }
  if (groups.size > 0) yield* numbersIn("/proc").filter((pid) => groups.has(processStat(pid)?.group));
}
