import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** Runs a program without blocking the trials that run beside this one. Throws its error output if it fails. */
export async function runProgram([program = "", ...args]: readonly string[], input?: string): Promise<void> {
  const running = promisify(execFile)(program, args);
  running.child.stdin?.on("error", () => undefined).end(input);
  await running;
}
