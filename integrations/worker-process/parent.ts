import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";

/** Deeply nested input needs more stack than V8 uses by default. The system's limit leaves room for native code. */
const STACK_KIB = 4096;
/** V8's young generation is three times as large as one of its semi-spaces. */
const SEMI_SPACES = 3;

/**
 * Sets what Node cannot set by itself. A core dump would fill the disk and reveal secrets. Linux ignores the limit if
 * it pipes dumps to a program, so the filter excludes all memory too (see core(5)). If the machine runs out of memory,
 * the kernel should kill this process first. Node cannot start a thread in a working directory that has been deleted.
 * A step that the system does not support is skipped.
 */
const LAUNCHER = `ulimit -c 0
ulimit -s ${2 * STACK_KIB}
echo 0 >/proc/self/coredump_filter
echo 1000 >/proc/self/oom_score_adj
env pwd -P || cd /
exec "$0" "$@"`;

/** The rest of the agent's environment may contain secrets, or options for Node that would undo the limits. */
const INHERITED = ["TZ", "LD_LIBRARY_PATH"];
/** Node aborts if the heap is full. V8 traps if an object exceeds its maximum size. */
const MEMORY_SIGNALS: ReadonlySet<string | null> = new Set(["SIGABRT", "SIGTRAP", "SIGILL"]);

export interface HeapLimits {
  readonly oldHeapMib: number;
  readonly youngHeapMib: number;
}

/** Says why a process has ended or could not start. */
export interface WorkerEnd {
  readonly isOutOfMemory: boolean;
  readonly reason: string;
}

/** Neither function is called after `stop` or after the process has ended. */
interface Listener<Answer> {
  readonly heard: (message: Answer | "ready") => void;
  readonly ended: (end: WorkerEnd) => void;
}

/** Runs a built module that calls `answerRequests`. The process does not keep its parent running. */
export class WorkerProcess<Request extends object, Answer> {
  readonly #child: ChildProcess | undefined;
  #listener: Listener<Answer> | undefined;

  constructor(entryUrl: string, limits: HeapLimits, listener: Listener<Answer>) {
    this.#listener = listener;
    const failed = (error: unknown): void => this.#ended({ isOutOfMemory: false, reason: String(error) });
    try {
      this.#child = launch(entryUrl, limits);
    } catch (error) {
      // Node throws some errors, such as ENOMEM, and emits others.
      queueMicrotask(() => failed(error));
      return;
    }
    this.#child.on("message", (message) => this.#listener?.heard(message as Answer | "ready"));
    this.#child.on("error", failed);
    this.#child.on("exit", (code, signal) =>
      this.#ended({ isOutOfMemory: MEMORY_SIGNALS.has(signal), reason: signal ?? `exit status ${code}` }),
    );
    this.#child.unref();
    this.#child.channel?.unref();
  }

  /** Sends a request to a process that is ready. A write fails only if the process ends, which `ended` reports. */
  send(request: Request, onSent?: () => void): void {
    this.#child?.send(request, () => onSent?.());
  }

  /** Kills the process and the commands that it runs, and waits for its end. */
  async stop(): Promise<void> {
    this.#listener = undefined;
    const child = this.#child;
    if (child?.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.ref();
    try {
      process.kill(-child.pid, "SIGKILL");
    } catch {
      // Some systems refuse to signal a group whose only member is just ending.
      child.kill("SIGKILL");
    }
    await new Promise((resolve) => child.once("exit", resolve));
  }

  #ended(end: WorkerEnd): void {
    const listener = this.#listener;
    void this.stop();
    listener?.ended(end);
  }
}

function launch(entryUrl: string, { oldHeapMib, youngHeapMib }: HeapLimits): ChildProcess {
  const flags = [
    `--max-old-space-size=${oldHeapMib}`,
    `--max-semi-space-size=${Math.ceil(youngHeapMib / SEMI_SPACES)}`,
    `--stack-size=${STACK_KIB}`,
  ];
  return spawn("/bin/sh", ["-c", LAUNCHER, process.execPath, ...flags, fileURLToPath(entryUrl)], {
    // In its own session, the process does not get the Ctrl-C that asks the agent for an orderly stop.
    detached: true,
    env: Object.fromEntries(INHERITED.map((name) => [name, process.env[name]])),
    serialization: "advanced",
    stdio: ["ignore", "ignore", "ignore", "ipc"],
  });
}
