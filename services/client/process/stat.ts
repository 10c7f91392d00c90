import { readFileSync } from "node:fs";

/** Some fields of /proc/PID/stat (see proc(5)). */
interface ProcessStat {
  readonly pid: number;
  /** Whether the first thread has ended. Others may still run. */
  readonly hasEnded: boolean;
  readonly threadCount: number;
  readonly parent: number;
  readonly group: number;
  readonly userTicks: number;
  readonly systemTicks: number;
  /** The start time of the process, in clock ticks since boot. */
  readonly startTicks: number;
}

export function processStat(pid: number): ProcessStat | undefined {
  let text: string;
  try {
    text = readFileSync(`/proc/${pid}/stat`, "utf8");
  } catch {
    return undefined;
  }
  // Field 2 is the command in parentheses, which may contain spaces and parentheses itself.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const at = (field: number): number => Number(fields[field - 3] ?? 0);
  return {
    pid,
    hasEnded: ["Z", "X", ""].includes(fields[0] ?? ""),
    threadCount: at(20),
    parent: at(4),
    group: at(5),
    userTicks: at(14),
    systemTicks: at(15),
    startTicks: at(22),
  };
}

/**
 * Returns the resident memory of a process, or 0 if it has ended. The value in /proc/PID/stat is not used, because it
 * counts pages, whose size differs between machines.
 */
export function residentBytes(pid: number): number {
  try {
    return Number(/^VmRSS:\s*(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0) * 1024;
  } catch {
    return 0;
  }
}
