import { spawn } from "node:child_process";
import { pipeline, Readable } from "node:stream";
import type { Owner } from "#client/confined";
import type { Chunks } from "./streams.ts";

const ERROR_LENGTH_MAX = 600;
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
  const child = spawn(program, args, { ...helperUser, cwd: options.cwd ?? "/", env });
  let said = "";
  child.on("error", (error) => (said = `it cannot be started (${error.message}); install it on the node`));
  child.stderr.on("data", (chunk: Buffer) => (said = (said + chunk.toString()).slice(-ERROR_LENGTH_MAX)));
  const closed = new Promise((resolve) => child.once("close", resolve));
  pipeline(Readable.from(options.input ?? []), child.stdin, () => undefined);
  try {
    yield* child.stdout;
    if ((await closed) !== 0) throw new Error(`${program} failed: ${said.trim()}`);
  } finally {
    child.kill("SIGKILL");
  }
}
