import { readFileSync, readlinkSync } from "node:fs";
import { err, failureOf, ok, type Result } from "#core/base";
import type { ExecRequest, ExecSession } from "#client/driver/contract";
import { startSession } from "#client/process";
import { findBinary } from "./binary.ts";

/** What a command shares with the task in which it runs. */
export interface Surroundings {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** The name or the number of the user. It is empty for the agent's own user. */
  readonly user: string;
}

/** The words that run a command as a user, and the id of that user. */
export interface UserPrefix {
  readonly words: readonly string[];
  readonly uid: number;
}

export function runBesideTask(
  { cwd, env: taskEnv }: Surroundings,
  { words, uid }: UserPrefix,
  { command: [command = "", ...args], env: extraEnv, terminal }: ExecRequest,
  signal: AbortSignal,
): Promise<Result<ExecSession>> {
  const env = { ...taskEnv, ...extraEnv };
  const binary = findBinary({ command, taskDirectory: cwd, path: env["PATH"] ?? "", uid });
  if (!binary.ok) return Promise.resolve(binary);
  return startSession({ command: [...words, binary.value, ...args], cwd, env, terminal }, signal);
}

/**
 * Finds the surroundings of a task that an earlier agent has started. They are not on disk, because the environment may
 * hold secrets. A task can overwrite its own environment, but the shell that leads its process group has the original.
 */
export function readSurroundings(pid: number, ownUid: number): Result<Surroundings> {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    const uid = Number(/^Uid:\s+(\d+)/m.exec(status)?.[1]);
    const shell = /^NSpgid:\s+(\d+)/m.exec(status)?.[1] ?? pid;
    const variables = readFileSync(`/proc/${shell}/environ`, "utf8")
      .split("\0")
      .filter((pair) => pair.includes("="));
    const env = Object.fromEntries(variables.map(nameAndValue));
    return ok({ cwd: readlinkSync(`/proc/${shell}/cwd`), env, user: uid === ownUid ? "" : String(uid) });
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
