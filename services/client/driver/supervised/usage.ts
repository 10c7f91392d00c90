import { readdirSync } from "node:fs";
import { err, ok, type Result } from "#core/base";
import type { TaskUsage } from "#client/driver/contract";
import { processStat, residentBytes } from "#client/process";

/** The unit of processor time in proc(5). Linux always reports 100 ticks per second to programs. */
const TICKS_PER_SECOND = 100;

/** Returns the resources that all processes of a process group use together. This works only on Linux. */
export function groupUsage(member: number): Result<TaskUsage> {
  const group = processStat(member)?.group;
  if (group === undefined) return err("not_found", `process ${member} has ended`);
  let usage: TaskUsage = { rssBytes: 0, userSeconds: 0, systemSeconds: 0 };
  for (const name of readdirSync("/proc")) {
    const stat = /^\d+$/.test(name) ? processStat(Number(name)) : undefined;
    if (stat?.group !== group) continue;
    usage = {
      rssBytes: usage.rssBytes + residentBytes(stat.pid),
      userSeconds: usage.userSeconds + stat.userTicks / TICKS_PER_SECOND,
      systemSeconds: usage.systemSeconds + stat.systemTicks / TICKS_PER_SECOND,
    };
  }
  return ok(usage);
}
