import { execFile } from "node:child_process";

const LOG_BYTES_MAX = 32 * 1024 * 1024;
const READ_MS = 10_000;

/**
 * Whether the kernel has logged that it killed a process of a container for lack of memory. Podman 4.3 does not report that,
 * and removes the control group with its counters as soon as the container exits.
 */
export function hasLoggedOomKill(containerId: string): Promise<boolean> {
  const report = new RegExp(`oom-kill:.*,task_memcg=[^,]*${containerId}`);
  return new Promise((resolve) => {
    execFile("dmesg", { maxBuffer: LOG_BYTES_MAX, timeout: READ_MS }, (_error, log) => resolve(report.test(log)));
  });
}
