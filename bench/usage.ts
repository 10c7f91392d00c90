import { readFileSync } from "node:fs";

/** Returns the processor time that the threads of a process have used, including the time in the kernel. */
function cpuMsOf(pid: number): number {
  // Linux counts in hundredths of a second. The name of the program comes first and may contain spaces.
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8")
    .replace(/^.*\) /, "")
    .split(" ");
  return (Number(fields[11]) + Number(fields[12])) * 10;
}

/** Returns a function that tells how much processor time each process has used since this call. */
export function cpuMeter(pids: readonly number[]): () => number[] {
  const before = pids.map(cpuMsOf);
  return () => pids.map((pid, at) => cpuMsOf(pid) - (before[at] as number));
}

/** Returns the peak resident memory of a process. */
export function peakMibOf(pid: number): number {
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024;
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
