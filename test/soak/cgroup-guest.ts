import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { buildInitramfs, canIsolate, guestKernel, limitChecks } from "#test/isolation";
import { checkout } from "#test/support";
import { type Fault, Skip } from "./fault.ts";

const QEMU = "/usr/bin/qemu-system-x86_64";
const GUEST_MS = 900_000;

/** Makes a disk from busybox, this machine's shell, runc and Node with their libraries, and the built checkout. */
const MAKE_DISK = `set -e
mkdir -p root/bin root/etc root/proc root/sys root/dev root/run root/tmp root/drover
cp /bin/busybox /bin/sh /usr/sbin/runc root/bin; cp "$1" root/bin/node
for name in $(busybox --list); do [ -e "root/bin/$name" ] || ln -s busybox "root/bin/$name"; done
cp --parents $(for program in sh runc node; do ldd root/bin/$program; done | grep -o '/[^ ]*' | sort -u) root
printf 'root:x:0:0::/:/bin/sh\\nnobody:x:65534:65534::/:/bin/sh\\n' >root/etc/passwd
cp -RH "$0/package.json" "$0/dist" root/drover
/usr/sbin/mke2fs -q -t ext4 -d root disk.img 2G`;

/** The guest leaves its initramfs, because runc cannot use pivot_root(2) there. */
const RUN_CHECKS = `mkdir /disk; mount /dev/vda /disk
for folder in proc sys dev; do mount -o move /$folder /disk/$folder; done
mount -t cgroup2 cgroup2 /disk/sys/fs/cgroup
export PATH=/bin
exec switch_root /disk /bin/sh -c 'node /drover/dist/test/isolation/guest-main.js; sleep 1; poweroff -f'
`;

export const unifiedCgroups: Fault = {
  name: "cgroups-v2",
  what: "tasks try to exceed their limits in a virtual machine with control groups of version 2, and the limits hold",
  isLong: true,
  async run({ folder }) {
    if (!canIsolate(QEMU, "/bin/busybox") || !guestKernel()) throw new Skip("this needs root and .ci/components");
    const run = promisify(execFile);
    await buildInitramfs(folder, RUN_CHECKS);
    await run("/bin/sh", ["-c", MAKE_DISK, checkout, process.execPath], { cwd: folder });
    const machine = "-m 1024 -smp 2 -nic none -nographic -no-reboot -kernel vmlinuz -initrd initramfs".split(" ");
    const disk = `file=${join(folder, "disk.img")},format=raw,if=virtio`;
    const args = [
      ...machine,
      "-drive",
      disk,
      "-append",
      "console=ttyS0 loglevel=1 no_timer_check mitigations=off cryptomgr.notests panic=-1",
    ];
    const { stdout } = await run(QEMU, args, { cwd: folder, timeout: GUEST_MS });
    for (const name of limitChecks.keys()) assert.ok(stdout.includes(`passed under version 2: ${name}`), stdout);
  },
};
