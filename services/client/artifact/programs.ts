import { spawn } from "node:child_process";
import { pipeline, Readable } from "node:stream";
import type { Owner } from "#client/confined";
import { KILLED } from "./protocol.ts";
import type { Chunks } from "./streams.ts";

const ERROR_LENGTH_MAX = 600;
const MEMORY_MIB_MAX = 512;
/**
 * Limits the memory of the program and of each process that it starts, because a tiny input can ask for any amount. The
 * limit on data does not count read-only mappings of files, such as git's packs. A lower hard limit stays in force.
 */
const LAUNCHER = `ulimit -d ${MEMORY_MIB_MAX * 1024} 2>/dev/null
command -v "$0" >/dev/null || { echo "it cannot be found; install it on the node" >&2; exit 1; }
exec "$0" "$@"`;
const OUT_OF_MEMORY = /out of memory|memory exhausted|cannot allocate memory/i;
/**
 * The user for helper programs, which handle untrusted data from jobs. It is `nobody` if the agent runs as root. An
 * arbitrary id would not do: ssh needs a user that exists.
 */
export const helperUser: Owner | undefined = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;

interface ProgramOptions {
  readonly input?: Chunks;
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
}

/** Runs a program without privileges, and yields its output. If it fails, the error contains the end of its stderr. */
export async function* outputOf([program = "", ...args]: readonly string[], options: ProgramOptions): Chunks {
  const env = { PATH: process.env["PATH"], LC_ALL: "C", ...options.env };
  const child = spawn("/bin/sh", ["-c", LAUNCHER, program, ...args], { ...helperUser, cwd: options.cwd ?? "/", env });
  let said = "";
  child.on("error", (error) => (said = `it cannot be started (${error.message})`));
  child.stderr.on("data", (chunk: Buffer) => (said = (said + chunk.toString()).slice(-ERROR_LENGTH_MAX)));
  const closed = new Promise((resolve) => child.once("close", resolve));
  pipeline(Readable.from(options.input ?? []), child.stdin, () => undefined);
  try {
    yield* child.stdout;
    if ((await closed) !== 0) throw new Error(`${program} ${describeFailure(said.trim(), child.signalCode)}`);
  } finally {
    child.kill("SIGKILL");
  }
}

function describeFailure(said: string, signal: string | null): string {
  if (OUT_OF_MEMORY.test(said))
    return `ran out of memory (a download's programs may use ${MEMORY_MIB_MAX} MiB each): ${said}`;
  return signal === "SIGKILL" ? KILLED : `failed: ${said}`;
}
