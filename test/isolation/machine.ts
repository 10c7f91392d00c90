import { execFile } from "node:child_process";
import { copyFileSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { component, rootComponents } from "#test/support";

/**
 * The first part of every guest's init script. It tries the kernel modules in several rounds, because some depend on
 * others.
 */
const BOOT = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /proc /sys /dev
mount -t proc proc /proc; mount -t sysfs sysfs /sys; mount -t devtmpfs dev /dev
for round in 1 2 3 4; do
  for module in /modules/*.ko; do insmod $module 2>/dev/null && rm $module; done
done
`;

/**
 * The init script of the web server guest. Its IP address is the one that QEMU's user network expects. The script waits
 * for the power button by reading from the button's input device.
 */
const WEB_SERVER = `ip address add 10.0.2.15/24 dev eth0; ip link set eth0 up; ip route add default via 10.0.2.2
mkdir /www; head -n 1 /dev/vda >/www/index.html
exec 3</dev/input/$(basename /sys/bus/acpi/devices/LNXPWRBN:00/input/input*/event*)
httpd -h /www
mkdir /tmp /dev/pts; mount -t devpts devpts /dev/pts
PATH=/usr/bin:/bin /usr/sbin/qemu-ga --daemonize --path /dev/vport*p1 --statedir /tmp --pidfile /tmp/agent.pid
echo booted
(line=0; while sleep 0.5; do line=$((line + 1)); printf '%063d\\n' $line; done) &
dd bs=24 count=1 <&3 >/dev/null 2>&1
kill $!; echo "shutting down"; sleep 0.2; poweroff -f
`;

/** Copies programs of the host, with their libraries, into the current folder, and packs it as an initramfs. */
const PACK = `set -e
for program; do cp --parents $program $(ldd $program | grep -o '/[^ ]*') .; done
find . | busybox cpio -o -H newc >../initramfs`;

export function canIsolate(...programs: readonly string[]): boolean {
  return rootComponents("/usr/sbin/runc", ...programs);
}

/** Returns the path of Debian's kernel, beside which `.ci/components` has put the modules that guests need. */
export function guestKernel(): string | undefined {
  return component("vmlinuz");
}

/** Writes `vmlinuz` and `initramfs` to a folder. The guest consists of busybox, and runs `script` as its first process. */
export async function buildInitramfs(folder: string, script: string, programs: readonly string[] = []): Promise<void> {
  const [kernel, root] = [guestKernel() as string, join(folder, "initial-root")];
  mkdirSync(join(root, "bin"), { recursive: true });
  copyFileSync(kernel, join(folder, "vmlinuz"));
  copyFileSync("/bin/busybox", join(root, "bin/busybox"));
  cpSync(`${kernel}-modules`, join(root, "modules"), { recursive: true });
  writeFileSync(join(root, "init"), BOOT + script, { mode: 0o755 });
  await promisify(execFile)("/bin/sh", ["-c", PACK, "pack", ...programs], { cwd: root });
}

/**
 * Builds a machine that serves the first line of its disk on port 80, prints `booted` and then numbered lines, and shuts
 * down when its power button is pressed. Returns the block that the agent's configuration needs.
 */
export async function buildMachine(folder: string): Promise<string> {
  await buildInitramfs(folder, WEB_SERVER, ["/usr/sbin/qemu-ga", "/usr/bin/script", "/usr/bin/env"]);
  writeFileSync(join(folder, "disk.img"), "hello from the disk\n".padEnd(65_536, "\0"));
  return `plugin "qemu" {\nconfig {\nimage_paths = ["${folder}"]\n}\n}\n`;
}

/** Returns the fields of a task that runs the machine. Its group must have a port with the label `http`. */
export function machineTask(folder: string): object {
  const boot = ["-kernel", join(folder, "vmlinuz"), "-initrd", join(folder, "initramfs")];
  const Config = {
    image_path: join(folder, "disk.img"),
    drive_interface: "virtio",
    graceful_shutdown: true,
    guest_agent: true,
    port_map: [{ http: 80 }],
    // `no_timer_check` is needed because the kernel's timer check fails on a busy machine.
    args: [...boot, "-append", "console=ttyS0 loglevel=1 no_timer_check cryptomgr.notests", "-snapshot"],
  };
  return { Driver: "qemu", Config, Resources: { CPU: 500, MemoryMB: 292 }, KillTimeout: 30_000_000_000 };
}
