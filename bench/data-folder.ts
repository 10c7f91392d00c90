import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { resolve } from "node:path";

/** Runs `work` with a temporary folder. It is on the disk of the checkout, because /tmp may be in memory. */
export async function withDataFolder<T>(work: (folder: string) => Promise<T>): Promise<T> {
  mkdirSync("dist/bench-data", { recursive: true });
  const folder = resolve(mkdtempSync("dist/bench-data/run-"));
  try {
    return await work(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
