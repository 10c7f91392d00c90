import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { constants } from "node:os";
import { PassThrough, pipeline, Readable, type Writable } from "node:stream";
import { finished } from "node:stream/promises";
import { err, failureOf, ok, type Result } from "#core/base";
import { inheritedDescriptors } from "./descriptors.ts";
import { openTerminal, type TerminalSize } from "./terminal.ts";

export interface SessionCommand {
  /** The program, as an absolute path, and its arguments. */
  readonly command: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** The size of the command's terminal. Without one, the command is connected to pipes. */
  readonly terminal: TerminalSize | undefined;
  /** A command that starts a second session, as `runc exec` does, writes the pid of that session's leader here. */
  readonly leaderFile?: string;
}

/** A running command. The caller must read both outputs to their end, or abort the session. */
export interface ProcessSession {
  readonly pid: number;
  readonly stdin: Writable;
  readonly stdout: Readable;
  /** With a terminal this stream is empty, because a terminal has only one output. */
  readonly stderr: Readable;
  resize(rows: number, columns: number): void;
  /** The exit code. As in a shell, it is 128 plus the number of the signal if a signal has ended the command. */
  readonly exited: Promise<number>;
}

type Streams = Omit<ProcessSession, "pid" | "exited">;

/**
 * A script that runs a command on the terminal `$0`. The first terminal that a session leader opens becomes its
 * controlling terminal, which delivers Ctrl-C.
 */
const ON_TERMINAL = 'exec "$@" <>"$0" >&0 2>&0';

/**
 * A script that waits for the end of its input, and then kills the session `$0` and the one that the file `$1` names.
 * The input is a pipe from the agent, so it also ends when the agent is killed. An interactive shell puts each job into
 * a process group of its own, so the members of a session are looked up in /proc (see proc(5)).
 */
const GUARD = `second=
read -r _
tries=100
while [ ! -e "$1" ] && [ $((tries -= 1)) -gt 0 ] && kill -0 "$0"; do sleep 0.1; done
read -r second <"$1"
for session in $second "$0"; do
  kill -9 "-$session"
  for stat in $(printf '%s\\n' /proc/[0-9]*/stat | xargs grep -lsE "\\) . [0-9]+ [0-9]+ $session [^)]*$"); do
    pid=\${stat#/proc/}; pid=\${pid%/stat}
    kill -9 "-$pid" "$pid"
  done
done`;

/**
 * Runs a command in a session of its own. All processes of the session are killed when the command ends, when `signal`
 * aborts, or when this process dies.
 */
export async function startSession(request: SessionCommand, signal: AbortSignal): Promise<Result<ProcessSession>> {
  try {
    const started = request.terminal ? await onTerminal(request, request.terminal) : await onPipes(request);
    const { child, streams } = started;
    // Write errors are ignored, because a command may exit without reading its input.
    streams.stdin.on("error", () => undefined);
    return ok({ ...streams, pid: child.pid as number, exited: supervise(started, signal, request.leaderFile) });
  } catch (cause) {
    return err("io", `cannot run ${JSON.stringify(request.command[0])} in ${request.cwd}: ${failureOf(cause).message}`);
  }
}

interface Started {
  readonly child: ChildProcess;
  readonly exitCode: Promise<number>;
  readonly streams: Streams;
}

/** The descriptors that the agent has inherited from its parent. A command gets /dev/null in their place. */
const INHERITED = inheritedDescriptors();

async function launch(
  { command: [program = "", ...args], cwd, env }: Omit<SessionCommand, "terminal">,
  streams: "pipe" | "ignore",
): Promise<Omit<Started, "streams">> {
  const nothing = openSync("/dev/null", "r");
  const stdio = Array.from({ length: Math.max(2, ...INHERITED) + 1 }, (_, descriptor) => {
    if (descriptor <= 2) return streams;
    return INHERITED.includes(descriptor) ? nothing : "ignore";
  });
  try {
    const child = spawn(program, args, { cwd, env, detached: true, stdio });
    const exitCode = exitCodeOf(child);
    await once(child, "spawn");
    return { child, exitCode };
  } finally {
    closeSync(nothing);
  }
}

async function onPipes(request: SessionCommand): Promise<Started> {
  const launched = await launch(request, "pipe");
  const { stdin, stdout, stderr } = launched.child as ChildProcessWithoutNullStreams;
  return {
    ...launched,
    streams: { stdin, stdout: buffered(stdout), stderr: buffered(stderr), resize: () => undefined },
  };
}

/** Starts reading at once, because Node discards the output of an exited process unless something already reads it. */
function buffered(output: Readable): Readable {
  return pipeline(output, new PassThrough(), () => undefined);
}

async function onTerminal({ command, cwd, env }: SessionCommand, size: TerminalSize): Promise<Started> {
  const terminal = await openTerminal(size);
  try {
    const words = ["/bin/sh", "-c", ON_TERMINAL, terminal.path, ...command];
    const { child, exitCode } = await launch({ command: words, cwd, env: { TERM: "xterm", ...env } }, "ignore");
    void exitCode.then(() => terminal.close());
    const resize = (rows: number, columns: number): void => terminal.resize({ rows, columns });
    return {
      child,
      exitCode,
      streams: { stdin: terminal.input, stdout: terminal.output, stderr: Readable.from([]), resize },
    };
  } catch (cause) {
    terminal.close();
    throw cause;
  }
}

/** Resolves with the exit code as soon as the command has ended and the rest of its session has been killed. */
async function supervise(
  { child, exitCode, streams: { stdout, stderr } }: Started,
  signal: AbortSignal,
  leaderFile?: string,
): Promise<number> {
  const guard = spawn("/bin/sh", ["-c", GUARD, String(child.pid), leaderFile ?? "/dev/null"], {
    cwd: "/",
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  const guardEnded = once(guard, "exit").catch(() => undefined);
  const abort = (): void => {
    // The command may not have written its leader file yet. The guard waits for that file before it kills both
    // sessions.
    if (leaderFile === undefined) child.kill("SIGKILL");
    else guard.stdin?.destroy();
    stdout.destroy();
    stderr.destroy();
  };
  if (signal.aborted) abort();
  signal.addEventListener("abort", abort, { once: true });
  const code = await exitCode;
  guard.stdin?.destroy();
  await guardEnded;
  void Promise.allSettled([finished(stdout), finished(stderr)]).then(() => signal.removeEventListener("abort", abort));
  return code;
}

function exitCodeOf(child: ChildProcess): Promise<number> {
  return new Promise((resolve) => {
    child.once("exit", (code, name) => resolve(name === null ? (code ?? 0) : 128 + constants.signals[name]));
  });
}
