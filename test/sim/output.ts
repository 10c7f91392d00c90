import { execFileSync } from "node:child_process";

/** Receives the output of the sim command. Tests pass their own. */
export interface SimOutput {
  write(text: string): void;
}

export const exitCodes = { clean: 0, usage: 1, safety: 2, liveness: 3, crash: 4, void: 5 } as const;

/** The folder in which failing cases are saved after they have been shrunk. */
export const FAILURE_FOLDER = "sim-failures";

/** The reason why a run failed. Each type has its own exit code. */
export interface Failing {
  readonly type: "safety" | "liveness" | "crash";
  readonly message: string;
}

export function currentCommit(): string {
  try {
    return execFileSync("git", ["rev-parse", "--short", "HEAD"], {
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
    }).trim();
  } catch {
    return "unknown";
  }
}
