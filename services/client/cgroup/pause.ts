import { type ChildProcess, spawn } from "node:child_process";
import { lstatSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { membersOf, succeeds, writeControl } from "./group.ts";
import { controlFolder, hierarchies, readControl } from "./hierarchies.ts";

/** The records of pauses are kept in memory, because the disk may be stalled. */
const RECORDS = "/dev/shm/drover-paused";
/** The shell ends a pause after this time, in case the agent is suspended. */
const PAUSE_MAX_SECONDS = 15;
const RESUME = `trap '' HUP INT TERM; timeout ${PAUSE_MAX_SECONDS} cat; record=$1; shift
while [ $# -gt 0 ]; do echo "$2" >"$1"; shift 2; done; rm -f "$record"`;

const CONTROLS = {
  1: { freezer: "freezer.state", frozen: "FROZEN", cpu: { "cpu.shares": "262144", "cpu.cfs_quota_us": "-1" } },
  2: { freezer: "cgroup.freeze", frozen: "1", cpu: { "cpu.weight": "10000", "cpu.max": "max" } },
};

type Setting = readonly [path: string, value: string];

/**
 * Freezes a group and lifts its processor limits. Its threads finish their system calls at full speed, and do nothing
 * else. If this process dies, a shell ends the pause. If both die, `resumeAbandoned` does.
 */
export class CgroupPause {
  readonly #folders: readonly string[];
  readonly #before: readonly Setting[];
  readonly #record: string;
  readonly #shell: ChildProcess;

  /**
   * Pauses the group that has `name` in its path. `cgroups` is the content of /proc/PID/cgroup for one of its members.
   * Returns undefined if that is not possible, or if somebody else has frozen the group.
   */
  static begin(agent: string, name: string, cgroups: string): CgroupPause | undefined {
    const controls = CONTROLS[hierarchies().version];
    const folders = foldersOf(name, cgroups, "freezer");
    const freezer = folders[0] && join(folders[0], controls.freezer);
    if (!freezer || !/^(0|THAWED)$/m.test(readControl(freezer) ?? "")) return undefined;
    const limits = foldersOf(name, cgroups, "cpu").flatMap((folder) =>
      Object.entries(controls.cpu).map(([file, value]): Setting => [join(folder, file), value]),
    );
    const settings: Setting[] = [[freezer, controls.frozen], ...limits];
    const pause = new CgroupPause(folders, settings, join(RECORDS, `${agent}-${basename(name)}`));
    if (pause.#shell.pid === undefined) return undefined;
    succeeds(() => mkdirSync(RECORDS, { mode: 0o700 }));
    succeeds(() => canTrustRecords() && writeFileSync(pause.#record, JSON.stringify(pause.#before)));
    apply(settings);
    return pause;
  }

  private constructor(folders: readonly string[], settings: readonly Setting[], record: string) {
    this.#folders = folders;
    this.#record = record;
    const before = settings.map(([path]): Setting => [path, readControl(path)?.trim() ?? ""]);
    this.#before = before.filter(([, value]) => value !== "").reverse();
    this.#shell = spawn("/bin/sh", ["-c", RESUME, "drover-resume", record, ...this.#before.flat()], {
      detached: true,
      env: { PATH: `/usr/bin:/bin:${process.env["PATH"] ?? "/sbin"}` },
      stdio: ["pipe", "ignore", "ignore"],
    }).on("error", () => {});
  }

  /** Whether the shell has exited, normally after it has ended the pause at its time limit. */
  get hasExpired(): boolean {
    return this.#shell.exitCode !== null;
  }

  /** In version 1, the processes that are already frozen die only when the pause ends. */
  killMembers(): void {
    for (const pid of this.#folders.flatMap(membersOf)) succeeds(() => process.kill(pid, "SIGKILL"));
  }

  end(): void {
    apply(this.#before);
    succeeds(() => canTrustRecords() && rmSync(this.#record));
    // The shell could otherwise end the next pause of the same group.
    this.#shell.kill("SIGKILL");
    this.#shell.stdin?.destroy();
  }
}

/** Ends the pauses that an earlier process has begun under the name `agent`. */
export function resumeAbandoned(agent: string): void {
  succeeds(() => {
    const names = canTrustRecords() ? readdirSync(RECORDS) : [];
    for (const name of names.filter((each) => each.startsWith(`${agent}-`))) {
      succeeds(() => apply(JSON.parse(readControl(join(RECORDS, name)) ?? "") as Setting[]));
      rmSync(join(RECORDS, name), { force: true });
    }
  });
}

/** Any user could have created the folder first. */
function canTrustRecords(): boolean {
  const stats = lstatSync(RECORDS);
  return stats.isDirectory() && stats.uid === process.geteuid?.() && (stats.mode & 0o077) === 0;
}

/** Lists the folders from the named group down to that of the member, because Podman nests a group in another. */
function foldersOf(name: string, cgroups: string, controller: string): string[] {
  const prefix = hierarchies().version === 2 ? "0:" : `\\d+:(?:\\w+,)*${controller}(?:,\\w+)*`;
  const folders: string[] = [];
  let path = new RegExp(`^${prefix}:(/.*)$`, "m").exec(cgroups)?.[1] ?? "/";
  for (; path !== "/" && path.includes(name); path = dirname(path)) folders.unshift(controlFolder(path, controller));
  return folders;
}

function apply(settings: readonly Setting[]): void {
  for (const [path, value] of settings) writeControl(dirname(path), basename(path), value);
}
