import { readFileSync, readlinkSync } from "node:fs";
import { err, failureOf, ok, type Result } from "#core/base";
import type { ExecRequest, ExecSession } from "#client/driver/contract";
import { startSession } from "#client/process";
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
 * Finds the execution context of a task that an earlier agent has started. The context is not saved on disk, because
 * the environment may hold secrets. The environment is read from the shell that leads the task's process group, because
 * the task may have overwritten its own copy.
 */
export function readExecContext(pid: number, ownUid: number): Result<ExecContext> {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    const uid = Number(/^Uid:\s+(\d+)/m.exec(status)?.[1]);
    const shell = /^NSpgid:\s+(\d+)/m.exec(status)?.[1] ?? pid;
    const variables = readFileSync(`/proc/${shell}/environ`, "utf8")
      .split("\0")
      .filter((pair) => pair.includes("="));
    // Root must not run programs in the task's mount namespace, which the task may control. Only its network is joined.
    const namespacePath = `/proc/${pid}/ns/net`;
    const isOfNode = readlinkSync(namespacePath) === readlinkSync("/proc/self/ns/net");
    return ok({
      cwd: readlinkSync(`/proc/${shell}/cwd`),
      ...unwrap(variables),
      user: uid === ownUid ? "" : String(uid),
      network: isOfNode ? undefined : { namespacePath, hostname: "", hostsFile: undefined, resolvFile: undefined },
      resolvFile: undefined,
    });
  } catch (cause) {
    return err(
      "io",
      `cannot read the environment of a task that an earlier agent started: ${failureOf(cause).message}`,
      {
        hint: "restart the task with `drover alloc restart`",
      },
    );
  }
}
