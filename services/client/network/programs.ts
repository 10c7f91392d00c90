import { execFile } from "node:child_process";
import { statSync } from "node:fs";
import { basename, join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { Queues } from "#client/waiting";

const TIMEOUT_SECONDS = 60;
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
const COMPLAINT_LENGTH = 500;
/** The exit status of a command that SIGKILL has ended. */
const KILLED = 137;

/** PATH with the system folders appended, because the PATH of a service often lacks the folders of ip and iptables. */
const searchPath = [process.env["PATH"], "/usr/sbin:/sbin:/usr/bin:/bin"].filter(Boolean).join(":");

export function findProgram(name: string, path = searchPath): string | undefined {
  const folders = path.split(":").filter((folder) => folder !== "");
  return folders.map((folder) => join(folder, name)).find(isProgram);
}

function isProgram(path: string): boolean {
  try {
    const stats = statSync(path, { throwIfNoEntry: false });
    return stats !== undefined && stats.isFile() && (stats.mode & 0o111) !== 0;
  } catch {
    return false;
  }
}

interface Input {
  readonly stdin?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/**
 * Only one instance of each program runs at a time. Plugins check whether a shared chain or bridge exists before they
 * create it, so two runs can collide. This also limits the number of processes when many allocations start.
 */
const runs = new Queues();

/**
 * Runs a program while holding a lock on `folder`, and returns its output. The program keeps running if the agent is
 * killed. The lock makes the next agent wait for the program, which could otherwise create something after that agent
 * has cleaned up. The time limit must outlive the agent too, so timeout(1) enforces it.
 */
export function runLocked(folder: string, command: readonly string[], input: Input = {}): Promise<Result<string>> {
  return runs.run(command[0] ?? "", () => execute(folder, command, input));
}

function execute(folder: string, command: readonly string[], input: Input): Promise<Result<string>> {
  const words = ["--close", folder, "timeout", "-s", "KILL", String(TIMEOUT_SECONDS), ...command];
  const options = { env: { PATH: searchPath, ...input.env }, maxBuffer: OUTPUT_BYTES_MAX, cwd: "/" };
  const name = basename(command[0] ?? "");
  return new Promise((resolve) => {
    const child = execFile("flock", words, options, (error, stdout, stderr) => {
      if (error === null) return resolve(ok(stdout));
      if (error.code === KILLED)
        return resolve(err("timeout", `${name} was killed, or took more than ${TIMEOUT_SECONDS} s`));
      const complaint = pluginError(stdout) ?? (stderr.trim() || `status ${error.code ?? error.signal}`);
      resolve(err("io", `${name} failed: ${complaint.slice(0, COMPLAINT_LENGTH)}`));
    });
    // Write errors are ignored, because a program may exit without reading its input.
    child.stdin?.on("error", () => {}).end(input.stdin);
  });
}

/** Extracts the error message of a CNI plugin, which the plugin writes to stdout as JSON. */
function pluginError(stdout: string): string | undefined {
  const { msg, details } = parseObject(stdout) ?? {};
  return [msg, details].filter((text) => typeof text === "string").join(": ") || undefined;
}

export type JsonObject = Readonly<Record<string, unknown>>;

export function parseObject(text: string): JsonObject | undefined {
  try {
    return objectsIn([JSON.parse(text)])[0];
  } catch {
    return undefined;
  }
}

/** Returns the objects in a JSON array, or an empty list if the value is not an array. */
export function objectsIn(list: unknown): JsonObject[] {
  return Array.isArray(list)
    ? list.filter((each): each is JsonObject => typeof each === "object" && each !== null)
    : [];
}
