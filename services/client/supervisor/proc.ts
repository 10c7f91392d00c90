/** Reads what /proc says about threads. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";

/** Returns a value that stays the same until a sleeping thread runs again. */
export function sleepIdOf(thread: number): string {
  return `${thread}/${/^voluntary_ctxt_switches:\s*(\d+)/m.exec(read(thread, "status"))?.[1]}`;
}

export function pathOf(thread: number, descriptor: number): string {
  return attempt(() => readlinkSync(`/proc/${thread}/fd/${descriptor}`)) ?? "";
}

export function numbersIn(folder: string): number[] {
  return (attempt(() => readdirSync(folder)) ?? []).map(Number).filter(Boolean);
}

export function read(thread: number, file: string): string {
  return attempt(() => readFileSync(`/proc/${thread}/task/${thread}/${file}`, "utf8")) ?? "";
}

/** Processes can disappear at any moment, and the system may forbid a look at them. */
export function attempt<T>(look: () => T): T | undefined {
  try {
    return look();
  } catch {
    return undefined;
  }
}
