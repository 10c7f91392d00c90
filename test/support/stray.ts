import { readdirSync, readFileSync } from "node:fs";

/**
 * Kills every process whose command line contains a folder of the test, and every task whose allocation is in that
 * folder, so that a test leaves none running.
 */
export function killStrays(folder: string): void {
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    if (Number(pid) === process.pid) continue;
    try {
      const has = (file: string, text: string) => readFileSync(`/proc/${pid}/${file}`, "latin1").includes(text);
      if (has("cmdline", folder) || has("environ", `NOMAD_ALLOC_DIR=${folder}/`)) process.kill(Number(pid), "SIGKILL");
    } catch {
      // The process has exited in the meantime, or belongs to another user.
    }
  }
}
