import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { resolve } from "node:path";

/**
 * Runs `work` with a temporary folder. The folder is inside the checkout, because /tmp may be in memory. If the
 * benchmark is interrupted or crashes, the servers that it has started are killed, and the folder is still removed.
 */
export async function withDataFolder<T>(work: (folder: string) => Promise<T>): Promise<T> {
  mkdirSync("dist/bench-data", { recursive: true });
  const folder = resolve(mkdtempSync("dist/bench-data/run-"));
  const remove = (): void => rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  process.on("SIGINT", exit).on("SIGTERM", exit).on("exit", killChildren).on("exit", remove);
  try {
    return await work(folder);
  } finally {
    process.off("SIGINT", exit).off("SIGTERM", exit).off("exit", killChildren).off("exit", remove);
    remove();
  }
}

function exit(): never {
  process.exit(1);
}

function killChildren(): void {
  for (const pid of readdirSync("/proc").filter(isChild)) process.kill(Number(pid), "SIGKILL");
}

function isChild(pid: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/status`, "utf8").includes(`\nPPid:\t${process.pid}\n`);
  } catch {
    return false;
  }
}
