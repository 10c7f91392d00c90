import { readFileSync, readlinkSync } from "node:fs";
import { err, failureOf, ok, type Result } from "#core/base";
import type { ExecRequest, ExecSession } from "#client/driver/contract";
import { isSame, startSession } from "#client/process";
import type { RunStatus } from "#client/supervisor";
import { findBinary } from "./binary.ts";
import { prefixOf, type ExecContext } from "./host.ts";
import { unwrap, wrap } from "./wrapped.ts";

export function runBesideTask(
  execContext: ExecContext,
  ownUid: number,
  { command: [command = "", ...args], env: extraEnv, terminal }: ExecRequest,
  signal: AbortSignal,
): Promise<Result<ExecSession>> {
  const prefix = prefixOf(execContext, ownUid);
  if (!prefix.ok) return Promise.resolve(prefix);
  const { words, uid } = prefix.value;
  const { cwd } = execContext;
  const env = { ...execContext.env, ...extraEnv };
  const binary = findBinary({ command, taskDirectory: cwd, path: env["PATH"] ?? "", uid });
  if (!binary.ok) return Promise.resolve(binary);
  const wrapped = wrap({ ...execContext, env });
  return startSession(
    { command: [...words, ...wrapped.words, binary.value, ...args], cwd, env: wrapped.env, terminal },
    signal,
  );
}

/**
 * Finds the execution context of a task that an earlier agent has started. Nothing is read from the task's own process,
 * which can change its user, its process group and its namespaces. The user and the network come from the supervisor's
 * record. The environment may hold secrets and is not saved on disk, so it is read from the shell around the task.
 */
export function readExecContext({ shell, access }: RunStatus): Result<ExecContext> {
  if (!shell || !access) return unreadable("its supervisor has no record of its user");
  const { user, namespacePath } = access;
  try {
    const variables = readFileSync(`/proc/${shell.pid}/environ`, "utf8")
      .split("\0")
      .filter((pair) => pair.includes("="));
    const cwd = readlinkSync(`/proc/${shell.pid}/cwd`);
    // A task can outlive its shell, whose pid may then pass to a process with the secrets of somebody else.
    if (!isSame(shell)) return unreadable("the shell around it has ended");
    const network = namespacePath
      ? { namespacePath, hostname: "", hostsFile: undefined, resolvFile: undefined }
      : undefined;
    return ok({ cwd, ...unwrap(variables), user, network, resolvFile: undefined });
  } catch (cause) {
    return unreadable(failureOf(cause).message);
  }
}

function unreadable(reason: string): Result<never> {
  return err("io", `cannot read the environment of a task that an earlier agent started: ${reason}`, {
    hint: "restart the task with `drover alloc restart`",
  });
}
