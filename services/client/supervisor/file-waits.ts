/** Finds out from /proc which threads wait in a file system, and which threads may be the reason. */
import { closeSync, openSync, readlinkSync, readSync } from "node:fs";
import { attempt, numbersIn, pathOf, read, sleepIdOf } from "./proc.ts";

/**
 * The kernel functions that take the lock of a file or folder. A thread that waits for a disk, a page or a frozen file
 * system sleeps in another function, even if one of these has called it.
 */
const LOCKING = new RegExp(
  `^_*(${`rwsem_down_\\w+ lock_two_\\w+ lock_rename\\w* start_(dirop|renaming|creating|removing)\\w* lookup_slow lookup_open
    vfs_(rename|unlink|rmdir|link|utimes|setxattr|removexattr) (do|filename)_(unlinkat|rmdir|renameat2|create|truncate)
    walk_component link_path_walk path_(openat|lookupat) open_last_lookups iterate_dir ch(mod|own)_common
    (ext4|shmem|generic|ovl|f2fs)_\\w*(write_iter|read_iter|fallocate|llseek) xfs_ilock\\w* btrfs_inode_lock`
    .split(/\s+/)
    .join("|")})\\b`,
);
/** Threads that sleep in these functions hold no lock of a file, whatever their state says. */
const RESTING = /futex|poll|refrigerator|freezer|nanosleep|vfork|kernel_clone|do_fork|pipe_(read|write|lock)|do_wait\b/;
/** These functions also take the inner locks of a file system, which any thread may hold, even one of the kernel. */
const INNER_LOCKING = /rwsem_down|xfs_ilock|f2fs_|lock_rename|start_renaming/;
/** A direct write needs hardly any processor time, so its size has to count too. */
const EFFORT_BYTES_PER_MS = 512 * 1024;
const KERNEL_THREAD_FLAG = 0x20_0000;
const PATH_BYTES_MAX = 4096;

export interface FileWait {
  readonly thread: number;
  /** Stays the same until the thread runs again. */
  readonly id: string;
  /** Whether it waits for the lock of a file or folder. Otherwise, it may be a page, the journal or the disk. */
  readonly isLock: boolean;
  readonly isInner: boolean;
}

/** A thread that may be in the middle of a system call. */
export interface BusyThread {
  readonly thread: number;
  readonly isKernel: boolean;
  readonly state: "runnable" | "queued" | "waiting";
  /** The counters of finished reads and writes. */
  readonly calls: string;
  readonly userTicks: number;
  readonly systemTicks: number;
  readonly effortMs: number;
}

export function threadsOf(pids: readonly number[] = numbersIn("/proc")): number[] {
  return pids.flatMap((pid) => numbersIn(`/proc/${pid}/task`));
}

export function fileWaitOf(thread: number): FileWait | undefined {
  const place = read(thread, "wchan");
  if (place === "0" || RESTING.test(place) || statOf(thread)[0] !== "D") return undefined;
  return { thread, id: sleepIdOf(thread), isLock: LOCKING.test(place), isInner: INNER_LOCKING.test(place) };
}

export function busyThread(thread: number): BusyThread | undefined {
  const { 0: letter, 6: flags, 11: userTicks, 12: systemTicks } = statOf(thread);
  if (letter !== "R" && letter !== "D") return undefined;
  const place = letter === "D" ? read(thread, "wchan") : "";
  if (RESTING.test(place)) return undefined;
  const sleeping = LOCKING.test(place) ? "queued" : "waiting";
  const io = read(thread, "io");
  return {
    thread,
    isKernel: (Number(flags) & KERNEL_THREAD_FLAG) !== 0,
    state: letter === "R" ? "runnable" : sleeping,
    calls: String(io.match(/^sysc.*/gm)),
    userTicks: Number(userTicks),
    systemTicks: Number(systemTicks),
    effortMs: effortMsOf(thread, io),
  };
}

/** Returns the processor time of a thread, plus an allowance for the data that it has moved to or from a disk. */
export function effortMsOf(thread: number, io: string = read(thread, "io")): number {
  // Not every kernel has the exact number. A tick lasts ten milliseconds.
  const cpuMs = Number(read(thread, "schedstat").split(" ")[0]) / 1e6 || Number(statOf(thread)[12] ?? 0) * 10;
  const counters = [...io.matchAll(/^(?:read|write)_bytes: (\d+)/gm)];
  return counters.reduce((sum, [, bytes]) => sum + Number(bytes) / EFFORT_BYTES_PER_MS, cpuMs);
}

/** Returns the paths that the first arguments of a waiting call name. It touches no file, because that could block. */
export function pathsOfCall(thread: number): string[] {
  const values = read(thread, "syscall").split(" ").slice(1, 4).map(Number);
  return values.filter(Number.isSafeInteger).map((value) => {
    const path = pathOf(thread, value) || (attempt(() => textAt(thread, value)) ?? "");
    return path.replace(/^\/proc\/\w+\/fd\/(\d+)/, (_, descriptor) => pathOf(thread, Number(descriptor)));
  });
}

/** Whether a thread visibly waits for a file outside the folder of an allocation. Only trust this outside tasks. */
export function waitsElsewhere(thread: number, allocId: string): boolean {
  if (attempt(() => readlinkSync(`/proc/${thread}/ns/mnt`) === readlinkSync("/proc/self/ns/mnt")) !== true)
    return false;
  const paths = pathsOfCall(thread);
  return Boolean(paths[0]) && !paths.some((path) => path.includes(allocId));
}

function textAt(thread: number, address: number): string | undefined {
  const [memory, bytes] = [openSync(`/proc/${thread}/mem`, "r"), Buffer.alloc(PATH_BYTES_MAX)];
  try {
    readSync(memory, bytes, 0, bytes.length, address);
    return /^\/[^\0]*/.exec(bytes.toString())?.[0];
  } finally {
    closeSync(memory);
  }
}

/** Returns the fields that follow the name of the command. */
function statOf(thread: number): string[] {
  const text = read(thread, "stat");
  return text.slice(text.lastIndexOf(")") + 2).split(" ");
}
