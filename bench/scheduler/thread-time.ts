import { existsSync, openSync, readSync } from "node:fs";

/** The processor time of the main thread in nanoseconds is the first number in this file (Linux only). */
const PATH = `/proc/self/task/${process.pid}/schedstat`;
const file = existsSync(PATH) ? openSync(PATH, "r") : undefined;
const buffer = Buffer.alloc(128);

/**
 * Returns the processor time of the main thread so far. It includes pauses for garbage collection, but neither other
 * programs nor the threads of the JIT compiler. On systems other than Linux, all threads of the process count.
 */
export function threadMs(): number {
  // This call also makes the kernel bring the file up to date.
  const { user, system } = process.cpuUsage();
  if (file === undefined) return (user + system) / 1000;
  const length = readSync(file, buffer, 0, buffer.length, 0);
  return Number.parseInt(buffer.toString("latin1", 0, length), 10) / 1e6;
}
