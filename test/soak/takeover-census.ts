/** Counts what exists on the simulated machine of the takeover trial. */
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, readlinkSync, rmdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";

const CGROUPS = "/sys/fs/cgroup";
/**
 * The mounts that the simulated machine inherits from the real one. The census ignores them, because they vanish when
 * other programs remove their folders.
 */
const inherited: ReadonlySet<string> = new Set(mountPoints());

/**
 * Counts processes, mounts and other resources by description. Descriptions contain no ids or numbers, because a reboot
 * changes them.
 */
export type Census = Readonly<Record<string, number>>;

interface Running {
  readonly pid: number;
  readonly parent: number;
  readonly name: string;
  readonly command: string;
  readonly cgroups: readonly string[];
  readonly namespaces: readonly string[];
}

export function processes(): Running[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap(readProcess);
}

function readProcess(pid: string): Running[] {
  const read = (file: string): string => readFileSync(`/proc/${pid}/${file}`, "latin1");
  try {
    const parent = Number(/^PPid:\s*(\d+)/m.exec(read("status"))?.[1]);
    const cgroups = linesOf(read("cgroup")).map((line) => line.slice(line.indexOf("/")));
    const namespaces = ["net", "mnt", "pid", "ipc"].map((kind) => readlinkSync(`/proc/${pid}/ns/${kind}`));
    return [{ pid: Number(pid), parent, name: read("comm").trim(), command: read("cmdline"), cgroups, namespaces }];
  } catch {
    // The process has exited in the meantime.
    return [];
  }
}

export function takeCensus(folder: string, containers: readonly string[]): Census {
  const running = processes();
  noteCgroups(folder);
  const things = {
    container: containers,
    process: running.map(({ name }) => name).filter((name) => name !== "sleep"),
    mount: mountPoints().filter((path) => !inherited.has(path)),
    cgroup: cgroupFolders(folder),
    namespace: [...new Set(running.flatMap(({ namespaces }) => namespaces))],
    interface: readdirSync("/sys/class/net").map((name) => name.replace(/^veth.*/, "veth")),
    rule: linesOf(execFileSync("iptables-save", { encoding: "utf8", stdio: "pipe" })).filter((line) =>
      /^(-A|:\S+ -)/.test(line),
    ),
    address: existsSync("/run/cni") ? readdirSync("/run/cni", { recursive: true, encoding: "utf8" }) : [],
  };
  const census: Record<string, number> = {};
  for (const [kind, names] of Object.entries(things)) {
    for (const name of names) {
      const key = `${kind} ${name.replace(/[\da-f][\da-f-]{7,}|\d+/g, "#")}`;
      census[key] = (census[key] ?? 0) + 1;
    }
  }
  return census;
}

export function differences(before: Census, after: Census): string[] {
  return Object.keys({ ...before, ...after })
    .filter((key) => before[key] !== after[key])
    .map((key) => `${key}: ${before[key] ?? 0} before, ${after[key] ?? 0} after`);
}

export function cgroupParent(folder: string): string {
  return basename(folder);
}

/**
 * Records the control groups of the simulated machine's containers. That machine shares its cgroup hierarchy with the
 * real one, so the record is needed to tell which groups to count and remove.
 */
export function noteCgroups(folder: string): void {
  const own = readProcess(String(process.pid))[0]?.cgroups ?? [];
  const seen = processes()
    .flatMap(({ cgroups }) => cgroups)
    .filter((path) => /[\da-f]{64}/.test(basename(path)) && !own.includes(path));
  writeFileSync(join(folder, "cgroups"), [...new Set([...notedCgroups(folder), ...seen])].join("\n"));
}

/** Removes the control groups of a simulated machine that has shut down, as a real reboot would. */
export function removeCgroups(folder: string): void {
  for (const path of [...cgroupFolders(folder), ...inHierarchies(cgroupParent(folder))])
    if (existsSync(path)) rmdirSync(path);
}

function notedCgroups(folder: string): string[] {
  const path = join(folder, "cgroups");
  return existsSync(path) ? linesOf(readFileSync(path, "utf8")) : [];
}

function cgroupFolders(folder: string): string[] {
  return [...inHierarchies(cgroupParent(folder)).flatMap(subfolders), ...notedCgroups(folder).flatMap(inHierarchies)];
}

function inHierarchies(cgroup: string): string[] {
  return [CGROUPS, ...subfolders(CGROUPS)].map((root) => join(root, cgroup)).filter((path) => existsSync(path));
}

function subfolders(path: string): string[] {
  return readdirSync(path, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(path, name));
}

function mountPoints(): string[] {
  return linesOf(readFileSync("/proc/self/mounts", "utf8")).map((line) => line.split(" ")[1] ?? "");
}

function linesOf(text: string): string[] {
  return text.split("\n").filter((line) => line !== "");
}
