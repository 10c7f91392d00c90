import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { constants } from "node:os";
import { addAbortSignal, type Duplex, PassThrough } from "node:stream";
import { setImmediate } from "node:timers/promises";
import type Docker from "dockerode";
import { ok, type Result } from "#core/base";
import type { ExecRequest, ExecSession } from "#client/driver/contract";
import { identify, sendSignal, sendToGroup } from "#client/process";
import type { Daemon } from "./daemon.ts";
import { framesOf } from "./frames.ts";
import { environmentList } from "./specification.ts";

const EXIT_POLL_MS = 100;
const { SIGKILL } = constants.signals;
const KILLED = 128 + SIGKILL;

type Outputs = Readonly<Record<"stdout" | "stderr", PassThrough>>;

export async function execIn(
  daemon: Daemon,
  containerId: string,
  request: ExecRequest,
  signal: AbortSignal,
): Promise<Result<ExecSession>> {
  const { terminal } = request;
  const started = await daemon.call("run the command", (api) => begin(api.getContainer(containerId), request));
  if (!started.ok) return started;
  const { exec, socket } = started.value;
  const streams = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() };
  // Errors are ignored: dockerode mistakes Podman's successful response for an error, and the command may have exited.
  const resize = (rows: number, columns: number) =>
    daemon.call("resize the terminal", () => exec.resize({ h: rows, w: columns }));
  const exited = copyOutput(addAbortSignal(signal, socket), streams, terminal !== undefined, signal)
    .catch(() => undefined)
    .then(() => awaitExit(daemon, exec, containerId, signal));
  if (terminal) await resize(terminal.rows, terminal.columns);
  // With a terminal, the end of the input is not passed on, because the daemon would then close the output too.
  streams.stdin.pipe(socket, { end: terminal === undefined });
  return ok({ ...streams, resize: (rows, columns) => void resize(rows, columns), exited });
}

async function begin(container: Docker.Container, { command, env, terminal }: ExecRequest) {
  const mode = {
    Tty: terminal !== undefined,
    ...(terminal && { ConsoleSize: [terminal.rows, terminal.columns] as [number, number] }),
  };
  const attached = { AttachStdin: true, AttachStdout: true, AttachStderr: true };
  const exec = await container.exec({ Cmd: [...command], Env: environmentList(env ?? {}), ...attached, ...mode });
  const socket = await exec.start({ hijack: true, stdin: true, ...mode });
  // Writing input after the command has exited fails, which must not crash the agent.
  socket.on("error", () => undefined);
  return { exec, socket };
}

async function copyOutput(
  socket: Duplex,
  { stdout, stderr }: Outputs,
  hasTerminal: boolean,
  signal: AbortSignal,
): Promise<void> {
  const write = async (target: PassThrough, bytes: Buffer): Promise<void> => {
    if (!target.write(bytes)) await once(target, "drain", { signal });
  };
  try {
    if (hasTerminal) for await (const chunk of socket) await write(stdout, chunk as Buffer);
    else
      for await (const frames of framesOf(socket))
        for (const { isStderr, bytes } of frames) await write(isStderr ? stderr : stdout, bytes);
  } finally {
    stdout.end();
    stderr.end();
  }
}

async function awaitExit(daemon: Daemon, exec: Docker.Exec, containerId: string, signal: AbortSignal): Promise<number> {
  for (;;) {
    const seen = await daemon.call("inspect the command", (_, abortSignal) => exec.inspect({ abortSignal }));
    if (!seen.ok) return KILLED;
    if (!seen.value.Running) return seen.value.ExitCode ?? KILLED;
    if (signal.aborted) {
      killInside(containerId, seen.value.Pid);
      return KILLED;
    }
    await daemon.pause(EXIT_POLL_MS, signal);
  }
}

/**
 * Kills a command with a signal, because the Docker API has no request for that. The daemon may run on another machine,
 * where the pid means a different process, so the process is killed only if it is in the container's cgroup.
 */
function killInside(containerId: string, pid: number): void {
  const target = identify(pid);
  if (target === undefined || !cgroupsOf(pid).includes(containerId)) return;
  if (!sendToGroup(target, SIGKILL).ok) sendSignal(target, SIGKILL);
}

export async function killAllInside(containerId: string): Promise<void> {
  // A short or empty id would match the control groups of other processes.
  if (!/^[\da-f]{64}$/.test(containerId)) return;
  const pids = existsSync("/proc") ? readdirSync("/proc").map(Number).filter(Boolean) : [];
  for (const pid of pids) {
    killInside(containerId, pid);
    await setImmediate();
  }
}

function cgroupsOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cgroup`, "utf8");
  } catch {
    return "";
  }
}
