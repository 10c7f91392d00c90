/** Finds out from /proc who waits for the lock of a pipe, and who may hold it. Without /proc, nothing is found. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { setImmediate as nextIteration } from "node:timers/promises";
import { cgroupMembers } from "#client/cgroup";
import { hasGroup, identify, type ProcessIdentity, type ProcessSet, processStat } from "#client/process";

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
  const switches = /^voluntary_ctxt_switches:\s*(\d+)/m.exec(read(thread, "status"))?.[1];
  const descriptor = Number(read(thread, "syscall").split(" ")[1]);
  return { id: `${thread}/${switches}`, path: attempt(() => readlinkSync(`/proc/${thread}/fd/${descriptor}`)) ?? "" };
}

/**
 * Returns the members of `sets` that sleep in splice(2) or sendfile(2). The arguments of the call are ignored, because
 * another thread may have replaced these descriptors since.
 */
export async function findSplicers(sets: readonly ProcessSet[]): Promise<ProcessIdentity[]> {
  const found = new Set<number>();
  let count = 0;
  for (const pid of membersOf(sets))
    for (const thread of numbersIn(`/proc/${pid}/task`)) {
      if (SPLICING?.includes(Number.parseInt(read(thread, "syscall"), 10))) found.add(thread);
      if (++count % THREADS_PER_TURN === 0) await nextIteration();
    }
  // The id of a thread serves to signal its process, even if the first thread of that process has ended.
  return [...found].flatMap((thread) => identify(thread) ?? []);
}

function* membersOf(sets: readonly ProcessSet[]): Generator<number> {
  const groups = new Set<number | undefined>();
  for (const set of sets) {
    if (set.kind === "cgroup") yield* cgroupMembers(set.cgroup);
    else if (hasGroup(set.first, set.member)) groups.add(set.first.pid);
  }
  if (groups.size > 0) yield* numbersIn("/proc").filter((pid) => groups.has(processStat(pid)?.group));
}

function numbersIn(folder: string): number[] {
  return (attempt(() => readdirSync(folder)) ?? []).map(Number).filter(Boolean);
}

function read(thread: number, file: string): string {
  return attempt(() => readFileSync(`/proc/${thread}/${file}`, "utf8")) ?? "";
}

/** Processes can disappear at any moment, and the system may forbid a look at them. */
function attempt<T>(look: () => T): T | undefined {
  try {
    return look();
  } catch {
    return undefined;
  }
}
