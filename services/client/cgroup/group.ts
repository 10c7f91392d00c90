import { existsSync, mkdirSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { err, failureOf, ok, type Result } from "#core/base";
import { controlFolder, hierarchies, readControl, subfolders, trackingCgroup } from "./hierarchies.ts";

/** The time limit for removing a group. A process that is stuck on a broken disk or file server cannot be killed. */
const REMOVE_MS = 10_000;
const REMOVE_EVERY_MS = 10;
const TICKS_PER_SECOND = 100;
const MICROSECONDS_PER_SECOND = 1_000_000;

interface CgroupUsage {
  readonly rssBytes: number;
  readonly userSeconds: number;
  readonly systemSeconds: number;
}

/** Creates a group of version 2 in which another program can set limits, and returns its folder. */
export function createCgroup(cgroup: string): Result<string> {
  const { folder } = trackingCgroup(cgroup);
  try {
    mkdirSync(folder, { recursive: true });
  } catch (thrown) {
    return err("io", `cannot create the control group ${folder}: ${failureOf(thrown).message}`);
  }
  // A group has a controller only if all groups above it pass that controller down.
  const names = cgroup.split("/");
  for (let depth = 1; depth < names.length; depth++)
    for (const controller of ["cpu", "cpuset", "io", "memory", "pids"])
      writeControl(trackingCgroup(names.slice(0, depth).join("/")).folder, "cgroup.subtree_control", `+${controller}`);
  return ok(folder);
}

export function cgroupMembers(cgroup: string): number[] {
  return membersOf(trackingCgroup(cgroup).folder);
}

/**
 * Lists the pids in a group. It drops 0, which stands for processes of other PID namespaces: kill(2) would take it to
 * mean the caller's own process group.
 */
export function membersOf(folder: string): number[] {
  const lines = (readControl(join(folder, "cgroup.procs")) ?? "").split("\n");
  return lines.map(Number).filter((pid) => pid > 0);
}

/** Returns undefined if the group does not exist or does not count memory. */
export function cgroupUsage(cgroup: string): CgroupUsage | undefined {
  const memory = counters(cgroup, "memory", "memory.stat");
  const rssBytes = memory.get("anon") ?? memory.get("total_rss");
  if (rssBytes === undefined) return undefined;
  const isUnified = hierarchies().version === 2;
  const cpu = counters(cgroup, "cpuacct", isUnified ? "cpu.stat" : "cpuacct.stat");
  const seconds = (mode: string): number =>
    isUnified ? (cpu.get(`${mode}_usec`) ?? 0) / MICROSECONDS_PER_SECOND : (cpu.get(mode) ?? 0) / TICKS_PER_SECOND;
  return { rssBytes, userSeconds: seconds("user"), systemSeconds: seconds("system") };
}

/** Whether the kernel has killed a process of the group for lack of memory. */
export function hasOomKills(cgroup: string): boolean {
  const file = hierarchies().version === 2 ? "memory.events" : "memory.oom_control";
  return (counters(cgroup, "memory", file).get("oom_kill") ?? 0) > 0;
}

function counters(cgroup: string, controller: string, file: string): ReadonlyMap<string, number> {
  const text = readControl(join(controlFolder(cgroup, controller), file)) ?? "";
  return new Map([...text.matchAll(/^(\w+) (\d+)$/gm)].map(([, name, value]) => [name as string, Number(value)]));
}

/** Kills all processes of a group, and removes it when they are gone. Returns false if some of them survive. */
export async function removeCgroup(cgroup: string): Promise<boolean> {
  let folders = hierarchies().roots.map((root) => join(root, cgroup));
  for (let waitedMs = 0; waitedMs < REMOVE_MS; waitedMs += REMOVE_EVERY_MS) {
    folders = folders.filter((folder) => !removeOrKill(folder));
    if (folders.length === 0) return true;
    await sleep(REMOVE_EVERY_MS);
  }
  return false;
}

function removeOrKill(folder: string): boolean {
  if (!existsSync(folder) || succeeds(() => rmdirSync(folder))) return true;
  if (!writeControl(folder, "cgroup.kill", "1")) {
    // Forbid new processes first. Otherwise, the processes could fork faster than they are killed.
    writeControl(folder, "pids.max", "0");
    for (const pid of membersOf(folder)) succeeds(() => process.kill(pid, "SIGKILL"));
  }
  // A task that runs as root without isolation can create groups inside its own.
  for (const name of subfolders(folder)) removeOrKill(join(folder, name));
  return false;
}

export function writeControl(folder: string, file: string, value: string): boolean {
  return succeeds(() => writeFileSync(join(folder, file), value, { flag: "r+" }));
}

export function succeeds(act: () => unknown): boolean {
  try {
    act();
    return true;
  } catch {
    return false;
  }
}
