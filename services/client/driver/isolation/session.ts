import { randomUUID } from "node:crypto";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { err, failureOf, type Result } from "#core/base";
import type { ExecRequest, ExecSession } from "#client/driver/contract";
import { startSession } from "#client/process";
import { bundlePlaces } from "#client/supervisor";
import { envList, inFolder, WORK_DIR } from "./spec.ts";

/** Runs a command in a container, with the user, the environment, the privileges and the limits of its task. */
export async function execInContainer(
  runc: string,
  bundle: string,
  request: ExecRequest,
  signal: AbortSignal,
): Promise<Result<ExecSession>> {
  const { id, spec, state } = bundlePlaces(bundle);
  const processFile = join(bundle, `exec-${randomUUID()}`);
  const leaderFile = `${processFile}.pid`;
  try {
    writeFileSync(processFile, JSON.stringify(processOf(spec, request)), { mode: 0o600 });
  } catch (cause) {
    return err("io", `cannot run a command in the task, which may have ended: ${failureOf(cause).message}`);
  }
  const command = [runc, "--root", state, "exec", "--process", processFile, "--pid-file", leaderFile, id];
  const session = await startSession({ command, cwd: "/", env: {}, terminal: request.terminal, leaderFile }, signal);
  const removeFiles = (): void => [processFile, leaderFile].forEach((file) => rmSync(file, { force: true }));
  if (session.ok) void session.value.exited.then(removeFiles);
  else removeFiles();
  return session;
}

function processOf(specFile: string, { command, env = {}, terminal }: ExecRequest): object {
  const { process: task, annotations } = JSON.parse(readFileSync(specFile, "utf8")) as {
    process: { env: string[]; cwd: string };
    annotations?: Record<string, string>;
  };
  return {
    ...task,
    args: inFolder(annotations?.[WORK_DIR] ?? task.cwd, command),
    cwd: "/",
    env: [...(terminal ? ["TERM=xterm"] : []), ...task.env, ...envList(env)],
    terminal: terminal !== undefined,
    consoleSize: terminal && { height: terminal.rows, width: terminal.columns },
  };
}
