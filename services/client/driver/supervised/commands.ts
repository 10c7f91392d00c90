import { readFileSync, readlinkSync } from "node:fs";
import { err, failureOf, ok, type Result } from "#core/base";
import type { ExecRequest, ExecSession } from "#client/driver/contract";
import { startSession } from "#client/process";
import { findBinary } from "./binary.ts";
import { prefixOf, type ExecContext } from "./host.ts";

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
  const wrapped = wrapEnv(env);
  return startSession(
    { command: [...words, ...wrapped.words, binary.value, ...args], cwd, env: wrapped.env, terminal },
    signal,
  );
}

/**
 * Hides a task's environment from the programs that change the user. These run as root, so they must not see variables
 * of the job, such as LD_PRELOAD. The variables pass through them under harmless names, and `words` restores them
 * afterwards. They are not passed as arguments, which every user can read. As with the task itself, variables whose
 * names a shell does not accept are dropped.
 */
function wrapEnv(env: ExecContext["env"]): { readonly env: ExecContext["env"]; readonly words: readonly string[] } {
  const variables = Object.entries(env).filter(([name]) => /^[A-Za-z_]\w*$/.test(name));
  const wrapped = variables.map(([name, value], index) => [`_DROVER_${index}`, `${name}=${value}`] as const);
  const steps = wrapped.map(([name]) => `command export "$${name}"; unset ${name}; `);
  return { env: Object.fromEntries(wrapped), words: ["/bin/sh", "-c", `${steps.join("")}exec "$@"`, "sh"] };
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
    const env = Object.fromEntries(variables.map(nameAndValue));
    // Root must not run programs in the task's mount namespace, which the task may control. Only its network is joined.
    const namespacePath = `/proc/${pid}/ns/net`;
    const isOfNode = readlinkSync(namespacePath) === readlinkSync("/proc/self/ns/net");
    return ok({
      cwd: readlinkSync(`/proc/${shell}/cwd`),
      env,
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

function nameAndValue(variable: string): [string, string] {
  const at = variable.indexOf("=");
  return [variable.slice(0, at), variable.slice(at + 1)];
}
