import { readdirSync, readFileSync } from "node:fs";

/** Kills every process whose command line contains a folder of the test, so that a failed test leaves none running. */
export function killStrays(folder: string): void {
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    if (Number(pid) === process.pid) continue;
    try {
      if (readFileSync(`/proc/${pid}/cmdline`, "latin1").includes(folder)) process.kill(Number(pid), "SIGKILL");
    } catch {
      // The process has exited in the meantime.
    }
  }
}
