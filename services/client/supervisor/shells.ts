/**
 * Starts the shells around tasks. Node starts a program with fork(2), which copies the page tables of the supervisor and costs
 * more than a short task does. Where posix_spawn(3) can be called, it is used instead.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants, readFileSync } from "node:fs";
import { type ProcessIdentity, processStat, systemError } from "#client/process";
import { findOwnProcesses } from "./search.ts";

interface Shell {
  readonly args: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** The status is null if a signal has ended the shell. */
  readonly ended: (status: number | null) => void;
}

/** Starts /bin/sh at once, in its own session and without input or output. Resolves with its pid. */
export type StartShell = (shell: Shell) => Promise<number>;

type Library = ReturnType<typeof import("koffi").default.load>;

const SHELL = "/bin/sh";
/** The buffer size for the opaque structures of posix_spawn(3). The largest one has 336 bytes in glibc and musl. */
const STRUCTURE_SIZE = 1024;
const POSIX_SPAWN_SETSIGDEF = 0x04;
const POSIX_SPAWN_SETSIGMASK = 0x08;
const POSIX_SPAWN_SETSID = 0x80;
const WNOHANG = 1;
/** Shells that exit within this time are reaped together. */
const COLLECT_AFTER_MS = 20;
/** The longest wait for the arguments of a process. */
const LOADING_MS = 500;

export const forkShell: StartShell = async ({ args, cwd, env, ended }) => {
  const child = spawn(SHELL, args, { cwd, env: { ...env }, detached: true, stdio: "ignore" });
  await once(child, "spawn");
  child.once("exit", ended);
  return child.pid as number;
};

/** Searches /proc for the shell that was started for the run whose files begin with `base`. */
export function findShell(base: string): ProcessIdentity | undefined {
  // A child that the shell has just forked has the same arguments, but does not lead the process group.
  return findOwnProcesses((pid) => processStat(pid)?.group === pid && argumentsOf(pid).includes(`\0${base}\0`))[0];
}

/**
 * A process has no arguments while the kernel loads its program. If a shell were overlooked at that moment, its task
 * would be started twice.
 */
function argumentsOf(pid: number): string {
  const deadlineMs = performance.now() + LOADING_MS;
  for (;;) {
    const text = readFileSync(`/proc/${pid}/cmdline`, "utf8");
    if (text !== "" || processStat(pid)?.hasEnded !== false || performance.now() > deadlineMs) return text;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
  }
}

/**
 * Returns a starter that uses posix_spawn(3), or `forkShell` if the C library lacks a function, as glibc before 2.29
 * does.
 */
export function shellStarter(libc: Library): StartShell {
  try {
    const [start, watch] = [bindSpawn(libc), bindWait(libc)];
    return (shell) =>
      new Promise((resolve) => {
        const pid = start(shell);
        watch(pid, shell.ended);
        resolve(pid);
      });
  } catch {
    return forkShell;
  }
}

function bindSpawn(libc: Library): (shell: Shell) => number {
  const start = libc.func("int posix_spawn(void *, const char *, void *, void *, const char **, const char **)");
  const init = libc.func("int posix_spawn_file_actions_init(void *)");
  const addOpen = libc.func("int posix_spawn_file_actions_addopen(void *, int, const char *, int, unsigned int)");
  const addChdir = libc.func("int posix_spawn_file_actions_addchdir_np(void *, const char *)");
  const destroy = libc.func("int posix_spawn_file_actions_destroy(void *)");
  const [attributes, actions, pid] = [attributesOf(libc), Buffer.alloc(STRUCTURE_SIZE), Buffer.alloc(4)];
  return ({ args, cwd, env }) => {
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    if ([cwd, ...args, ...variables].some((text) => text.includes("\0")))
      throw new Error("arguments and variables must not contain null bytes");
    check(init(actions));
    try {
      for (const descriptor of [0, 1, 2]) check(addOpen(actions, descriptor, "/dev/null", constants.O_RDWR, 0));
      check(addChdir(actions, cwd));
      check(start(pid, SHELL, actions, attributes, [SHELL, ...args, null], [...variables, null]));
      return pid.readInt32LE();
    } finally {
      destroy(actions);
    }
  };
}

/**
 * Returns spawn attributes that start a new session and reset all signals, so that tasks do not inherit those that Node
 * ignores or blocks.
 */
function attributesOf(libc: Library): Buffer {
  const attributes = Buffer.alloc(STRUCTURE_SIZE);
  const flags = POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK;
  check(libc.func("int posix_spawnattr_init(void *)")(attributes));
  check(libc.func("int posix_spawnattr_setsigdefault(void *, void *)")(attributes, Buffer.alloc(STRUCTURE_SIZE, 0xff)));
  check(libc.func("int posix_spawnattr_setsigmask(void *, void *)")(attributes, Buffer.alloc(STRUCTURE_SIZE)));
  check(libc.func("int posix_spawnattr_setflags(void *, short)")(attributes, flags));
  return attributes;
}

/**
 * Returns a function that watches for the exit of a shell. It waits for each pid separately, because waiting for any
 * child would also reap those that Node has started.
 */
function bindWait(libc: Library): (pid: number, ended: Shell["ended"]) => void {
  const waitpid = libc.func("int waitpid(int, void *, int)");
  const running = new Map<number, Shell["ended"]>();
  const answer = Buffer.alloc(4);
  let timer: NodeJS.Timeout | undefined;
  const collect = (): void => {
    timer = undefined;
    for (const [pid, ended] of running) {
      if (waitpid(pid, answer, WNOHANG) !== pid) continue;
      running.delete(pid);
      const [signal, status = null] = answer;
      ended(signal === 0 ? status : null);
    }
  };
  process.on("SIGCHLD", () => (timer ??= setTimeout(collect, COLLECT_AFTER_MS)));
  return (pid, ended) => void running.set(pid, ended);
}

function check(errorNumber: unknown): void {
  if (errorNumber !== 0) throw systemError("spawn", -Number(errorNumber));
}
