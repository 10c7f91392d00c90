import { spawn } from "node:child_process";
import { join } from "node:path";
import { checkout } from "./checkout.ts";

const LIMIT_MS = 120_000;

export interface CommandResult {
  /** The exit code, or null if a signal killed the command. */
  readonly code: number | null;
  /** The standard output and standard error, interleaved in the order in which they were read. */
  readonly out: string;
}

/**
 * Runs `bin/drover` and waits until it exits. If `address` is given, the command talks to that agent, and inherits no
 * environment variable except `PATH`.
 */
export function drover(
  args: readonly string[],
  folder: string,
  address?: string,
  token?: string,
): Promise<CommandResult> {
  const env = {
    PATH: process.env["PATH"] ?? "",
    DROVER_ADDR: address,
    DROVER_TOKEN: token,
    DROVER_CLI_SHOW_HINTS: "0",
  };
  const child = spawn(process.execPath, [join(checkout, "bin/drover"), ...args], {
    cwd: folder,
    env: address === undefined ? process.env : env,
    stdio: ["ignore", "pipe", "pipe"],
    timeout: LIMIT_MS,
  });
  let out = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk: Buffer) => (out += chunk.toString()));
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code) => resolve({ code, out }));
  });
}
