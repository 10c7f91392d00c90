import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { buildInitramfs, canIsolate, guestKernel, limitChecks } from "#test/isolation";
import { checkout } from "#test/support";
import { type Fault, Skip } from "./fault.ts";

const QEMU = "/usr/bin/qemu-system-x86_64";
const DEBOOTSTRAP = "/usr/sbin/debootstrap";
const GUEST_MS = 1_800_000;
/**
 * The image of the guest's root file system. It takes minutes to build, so it is cached between runs. It contains
 * nothing of Drover, and guests never change it.
 */
const SYSTEM_DISK = `/var/cache/drover-tests/bookworm-node-${process.version}.img`;

/**
 * Builds `SYSTEM_DISK`. debootstrap runs in its own mount namespace, so that it leaves no mounts behind if it is
 * killed.
 */
const MAKE_SYSTEM_DISK = `set -e
unshare --mount ${DEBOOTSTRAP} --variant=minbase --include=runc,libatomic1 bookworm system
cp "$1" system/usr/bin/node
mkdir -p "$(dirname "$0")"
/usr/sbin/mke2fs -q -t ext4 -d system "$0.$$" 1G
mv "$0.$$" "$0"`;

const MAKE_CHECKOUT_DISK = `set -e
mkdir checkout
cp -RH "$0/package.json" "$0/dist" checkout
/usr/sbin/mke2fs -q -t ext4 -d checkout checkout.img 512M`;

/**
 * The init script of the guest. It switches from the initramfs to the disk, because runc cannot use pivot_root(2) in an
 * initramfs. When the first process exits, the kernel reboots, which makes QEMU exit.
 */
const RUN_CHECKS = `mkdir /disk; mount /dev/vda /disk; mount /dev/vdb /disk/opt
for folder in proc sys dev; do mount -o move /$folder /disk/$folder; done
mount -t cgroup2 cgroup2 /disk/sys/fs/cgroup
mount -t tmpfs -o mode=755 run /disk/run
export PATH=/usr/sbin:/usr/bin
echo booted
exec /bin/switch_root /disk /bin/sh -c 'node /opt/dist/test/isolation/guest-main.js; sleep 1'
`;

const MACHINE = [
  "-m 1024 -smp 2 -accel tcg,thread=single -nic none -display none -serial file:console.log -no-reboot".split(" "),
  ["-kernel", "vmlinuz", "-initrd", "initramfs"],
  ["-append", "console=ttyS0 loglevel=1 no_timer_check mitigations=off cryptomgr.notests norandmaps panic=-1"],
].flat();

export const unifiedCgroups: Fault = {
  name: "cgroups-v2",
  what: "tasks try to exceed their limits in a virtual machine with control groups of version 2, and the limits hold",
  isLong: true,
  async run({ folder }) {
    if (!canIsolate(QEMU, DEBOOTSTRAP, "/bin/busybox") || !guestKernel())
      throw new Skip("this needs root and .ci/components");
    const run = (program: string, ...args: string[]) =>
      promisify(execFile)(program, args, { cwd: folder, timeout: GUEST_MS });
    if (!existsSync(SYSTEM_DISK)) await run("/bin/sh", "-c", MAKE_SYSTEM_DISK, SYSTEM_DISK, process.execPath);
    await run("/bin/sh", "-c", MAKE_CHECKOUT_DISK, checkout);
    await buildInitramfs(folder, RUN_CHECKS);
    await run(QEMU, ...MACHINE, ...drive(SYSTEM_DISK), ...drive(join(folder, "checkout.img")));
    const output = readFileSync(join(folder, "console.log"), "utf8");
    for (const name of limitChecks.keys()) assert.ok(output.includes(`passed under version 2: ${name}`), output);
  },
};

function drive(image: string): string[] {
  return ["-drive", `file=${image},format=raw,if=virtio,snapshot=on`];
}
