import { statSync } from "node:fs";
import { release } from "node:os";
import { formatCoreList } from "#core/values";
import { hierarchies } from "#client/cgroup";
import type { LaunchRequest, TaskDevice, TaskMount } from "#client/driver/contract";
import { CONTAINER_INIT } from "#client/supervisor";
import { bindMount, type FileSystem } from "./file-system.ts";
import { SYSTEM_PATH } from "./machine.ts";
import { supplementaryGroups, type Privileges } from "./privileges.ts";
import { seccompFilter } from "./seccomp.ts";

/** Everything that has been decided about a container. */
interface Container {
  readonly request: LaunchRequest;
  readonly words: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  readonly privileges: Privileges;
  readonly files: FileSystem;
  readonly devices: readonly TaskDevice[];
  readonly cgroup: string;
  readonly pidsLimit: number;
}

const MIB = 1024 * 1024;
const SHARES = { min: 2, max: 262_144 };
/**
 * The path of the node's shell inside the container. It ends in `sh`, because the shell may be busybox, which acts as
 * the program that it is invoked as.
 */
const INIT_PATH = "/dev/init/sh";
/** The annotation that tells later commands the working directory of the task. */
export const WORK_DIR = "drover.work_dir";
const INERT = ["nosuid", "noexec", "nodev"];

/** Moves the mount $1 to the folder $2. Once the shell is in that folder, no link can redirect the mount. */
const MOVE_MOUNT = `cd -P "$2" 2>/dev/null && [ "$PWD" = "$2" ] || { echo "bad destination <$0>" >&2; exit 1; }
exec mount --no-mtab --no-canonicalize --move "$1" .`;

const KERNEL_MOUNTS = [
  kernelMount("/proc", "proc", INERT),
  kernelMount("/dev", "tmpfs", ["nosuid", "mode=755", "size=1m"]),
  kernelMount("/dev/pts", "devpts", ["nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620"]),
  kernelMount("/dev/shm", "tmpfs", [...INERT, "mode=1777"]),
  kernelMount("/dev/mqueue", "mqueue", INERT),
  kernelMount("/sys", "sysfs", [...INERT, "ro"]),
  // Runtimes such as the JVM read their limits here.
  kernelMount("/sys/fs/cgroup", "cgroup", [...INERT, "ro"]),
];
const MASKED_PATHS =
  `/proc/acpi /proc/asound /proc/interrupts /proc/kcore /proc/keys /proc/latency_stats /proc/sched_debug
  /proc/scsi /proc/timer_list /proc/timer_stats /sys/devices/virtual/powercap /sys/firmware`.split(/\s+/);
const READ_ONLY_PATHS = ["/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger"];

/** Describes a container for runc. See https://github.com/opencontainers/runtime-spec/blob/main/config.md. */
export function containerSpec(container: Container): object {
  const { request, files, privileges } = container;
  const devices = container.devices.map(deviceOf);
  const allowed = devices.map((device, at) => ({ ...device, allow: true, access: container.devices[at]?.permissions }));
  return {
    ociVersion: "1.0.2",
    root: { path: files.root },
    hostname: request.network?.hostname,
    process: processOf(container),
    annotations: { [WORK_DIR]: container.cwd },
    ...mountsOf(files),
    linux: {
      namespaces: namespacesOf(container),
      cgroupsPath: container.cgroup,
      // runc adds the harmless devices, such as /dev/null, by itself.
      resources: { ...limitsOf(container), devices: [{ allow: false, access: "rwm" }, ...allowed] },
      devices,
      seccomp: seccompFilter(privileges.capabilities),
      maskedPaths: [...MASKED_PATHS, ...files.hidden],
      readonlyPaths: READ_ONLY_PATHS,
    },
  };
}

/**
 * Returns the mounts and hooks of a container. runc follows links in the destination of a mount, and another task could
 * create such a link at the last moment. Nested mounts are therefore made in the container's own /dev, and moved to
 * their places before the task starts.
 */
function mountsOf({ root, mounts, nested }: FileSystem): object {
  const parked = (index: number): string => `/dev/init/mount-${index}`;
  const moves = nested.map(({ taskPath }, index) => ({
    path: "/bin/sh",
    args: ["sh", "-c", MOVE_MOUNT, taskPath, root + parked(index), root + taskPath],
    env: [`PATH=${SYSTEM_PATH}`],
  }));
  return {
    mounts: [
      ...mounts.filter((mount) => !nested.includes(mount)).map(bindOf),
      ...KERNEL_MOUNTS,
      bindOf(bindMount("/bin/sh", INIT_PATH)),
      ...nested.map((mount, index) => bindOf({ ...mount, taskPath: parked(index) })),
    ],
    hooks: { createContainer: moves },
  };
}

function processOf({ words, cwd, env, privileges: { user, groups, capabilities } }: Container): object {
  // Any user but root loses its capabilities in execve(2), unless they are ambient.
  const ambient = user.uid === 0 ? [] : capabilities;
  return {
    args: [INIT_PATH, "-c", CONTAINER_INIT, "drover", ...(cwd === "/" ? words : inFolder(cwd, words))],
    cwd: "/",
    env: envList(env),
    user: { uid: user.uid, gid: user.gid, additionalGids: supplementaryGroups({ user, groups }) },
    capabilities: {
      bounding: capabilities,
      permitted: capabilities,
      effective: capabilities,
      inheritable: ambient,
      ambient,
    },
    noNewPrivileges: true,
    // Operators often exempt the agent from the OOM killer, and the task must not inherit that.
    oomScoreAdj: 0,
  };
}

/**
 * Returns a command that enters a folder and runs `words` there. runc must never resolve a path that a job has chosen:
 * before version 1.1.12, it leaks descriptors of the node's folders, which are reachable through /proc/self/fd
 * (CVE-2024-21626). Those descriptors are closed by the time this shell runs.
 */
export function inFolder(folder: string, words: readonly string[]): string[] {
  return [INIT_PATH, "-c", 'cd -P -- "$1" && shift && exec "$@"', "drover", folder, ...words];
}

export function envList(env: Readonly<Record<string, string>>): string[] {
  return Object.entries(env).map(([name, value]) => `${name}=${value}`);
}

function namespacesOf({ request: { network }, privileges }: Container): object[] {
  const types = ["mount", "uts", "pid", "ipc", ...(hierarchies().version === 2 ? ["cgroup"] : [])];
  const own = types.filter((type) => !privileges.shared.includes(type)).map((type) => ({ type }));
  return network ? [...own, { type: "network", path: network.namespacePath }] : own;
}

function limitsOf({ request: { resources, cores }, pidsLimit }: Container): object {
  const { cpuMhz, memoryMb, memoryMaxMb } = resources;
  const limit = memoryMaxMb < 0 ? undefined : Math.max(memoryMb, memoryMaxMb) * MIB;
  // `swap` limits the sum of memory and swap space. Many kernels have no swap accounting under cgroup v1.
  const noSwap = hierarchies().version === 2 ? { swap: limit } : { swappiness: 0 };
  return {
    memory: { limit, reservation: memoryMaxMb === 0 ? undefined : memoryMb * MIB, ...noSwap },
    cpu: { shares: Math.min(Math.max(cpuMhz, SHARES.min), SHARES.max), cpus: formatCoreList(cores) },
    pids: { limit: pidsLimit },
  };
}

function kernelMount(destination: string, type: string, options: readonly string[]): object {
  return { destination, type, source: type, options };
}

/**
 * Describes a bind mount. Mounts never propagate from a task to the node, so `bidirectional` works like `host-to-task`.
 */
function bindOf({ hostPath, taskPath, isReadOnly, propagation }: TaskMount): object {
  const access = isReadOnly ? readOnlyOptions() : ["rbind"];
  const options = [...access, "nosuid", "nodev", propagation === "private" ? "rprivate" : "rslave"];
  return { destination: taskPath, type: "bind", source: hostPath, options };
}

/**
 * Returns the options of a read-only bind mount. Before Linux 5.12, its submounts would stay writable, so on those
 * kernels the mount is not recursive.
 */
function readOnlyOptions(): string[] {
  const [major = 0, minor = 0] = release().split(/\D/).map(Number);
  return major > 5 || (major === 5 && minor >= 12) ? ["rbind", "ro", "rro"] : ["bind", "ro"];
}

function deviceOf({ hostPath, taskPath }: TaskDevice): object {
  const file = statSync(hostPath);
  if (!file.isCharacterDevice() && !file.isBlockDevice()) throw new Error(`${hostPath} is not a device file`);
  // Linux keeps the upper bits of the minor number above the major number. See makedev(3).
  const [major, minor] = [(file.rdev >>> 8) & 0xfff, (file.rdev & 0xff) | ((file.rdev >>> 12) & 0xfff00)];
  return { path: taskPath, type: file.isBlockDevice() ? "b" : "c", major, minor, fileMode: 0o666 };
}
