import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { ContainerDaemon, rootComponents, SmallDisk } from "#test/support";
import { type Fault, Skip } from "./fault.ts";
import { removeCgroups } from "./takeover-census.ts";

const PROGRAMS = [
  "/usr/sbin/runc",
  "/usr/sbin/iptables",
  "/usr/lib/cni/bridge",
  "/usr/bin/javac",
  "/usr/bin/qemu-system-x86_64",
];
const DISK_MIB = 256;

/** Sets up new namespaces like a freshly booted machine. The shell stays as process 1, and reaps orphans. */
const BOOT = `set -e
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -p /run/cgroup /run/daemons daemons
mount --bind daemons /run/daemons
mount --rbind /sys/fs/cgroup /run/cgroup
umount --lazy /sys
mount -t sysfs sysfs /sys
mount --move /run/cgroup /sys/fs/cgroup
mount --bind boot-id /proc/sys/kernel/random/boot_id
mount --make-rshared /
ip link set lo up
"$@" &
wait $!`;

/**
 * The trial runs on a simulated machine, which has its own processes, mounts and network. Everything there belongs to the
 * trial, so leftovers can be counted exactly. For a reboot, the kernel destroys these namespaces, and only the files stay.
 */
export const takeover: Fault = {
  name: "takeover",
  what: "the agent and the container daemons are killed, the disk fills up and the machine reboots, while tasks of all drivers run",
  async run({ folder, random, kills, afterwards }) {
    if (
      !rootComponents(...PROGRAMS) ||
      !ContainerDaemon.isAvailable("docker") ||
      !ContainerDaemon.isAvailable("podman")
    )
      throw new Skip("this trial needs root and the programs that .ci/components installs");
    chmodSync(folder, 0o755);
    const disk = SmallDisk.mount(join(folder, "disk"), DISK_MIB);
    if (typeof disk === "string") throw new Skip(disk);
    afterwards(() => disk.unmount());
    await runMachine(folder, "first", String(kills), String(random.below(2 ** 31)));
    await runMachine(folder, "second");
  },
};

async function runMachine(folder: string, ...args: string[]): Promise<void> {
  writeFileSync(join(folder, "boot-id"), `${randomUUID()}\n`);
  const namespaces = ["--pid", "--net", "--mount", "--mount-proc", "--kill-child"];
  const program = [process.execPath, join(import.meta.dirname, "takeover-main.js"), folder, ...args];
  const child = spawn("unshare", [...namespaces, "sh", "-c", BOOT, "init", ...program], {
    cwd: folder,
    // The path of the trial's folder is too long for Podman, so the daemons use a bind mount with a short path.
    env: { ...process.env, TMPDIR: "/run/daemons" },
    stdio: ["ignore", "inherit", "pipe"],
  });
  const [errors] = await Promise.all([text(child.stderr), once(child, "exit")]);
  removeCgroups(folder);
  assert.ok(child.exitCode === 0, errors);
}
