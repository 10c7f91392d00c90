import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { runProgram } from "#test/support";
import type { Trial } from "../fault.ts";

export const QEMU = "/usr/bin/qemu-system-x86_64";
export const DEBOOTSTRAP = "/usr/sbin/debootstrap";
/** The address at which QEMU lets a guest reach the loopback interface of its host. */
export const HOST = "10.0.2.2";
/** The time limit for one step in the guest. It is generous, because the processor is emulated. */
export const STEP_MS = 1_200_000;

/**
 * Builds a system like the images of clouds in the folder `$0`. It has no sources for apt, so it contains the packages
 * that the user data asks for. debootstrap has its own mount namespace, so that it leaves no mounts behind.
 */
const MAKE_IMAGE = `set -e
mkdir -p "$0.$$"; cd "$0.$$"; trap 'rm -rf "$0.$$"' EXIT
unshare --mount ${DEBOOTSTRAP} --variant=minbase --include=linux-image-cloud-amd64,systemd-sysv,systemd-resolved,udev,dbus,\\
cloud-init,netplan.io,python3-cffi-backend,ca-certificates,curl,iproute2,nftables,procps,runc bookworm system >/dev/null
rm -r system/var/cache/apt/archives/*.deb system/var/lib/apt/lists/*_*
: >system/etc/apt/sources.list
cp system/boot/vmlinuz-* vmlinuz
cp system/boot/initrd.img-* initrd
/usr/sbin/mke2fs -q -t ext4 -d system disk 3G
rm -r system
mv -T "$0.$$" "$0"`;

/** The image takes minutes to build, so it is cached. It contains nothing of Drover, and guests never change it. */
const IMAGE = `/var/cache/drover-tests/cloud-${createHash("sha256").update(MAKE_IMAGE).digest("hex").slice(0, 8)}`;

/** The settings that a cloud adds to the user data. They start the shell of `Guest.run`, and skip slow steps. */
export const VENDOR_DATA = `#cloud-config\n${JSON.stringify({
  bootcmd: [
    ["systemd-run", "--no-block", "-p", "DefaultDependencies=no", "sh", "-c", "sh <>/dev/virtio-ports/shell >&0"],
  ],
  apt: { preserve_sources_list: true },
  locale: false,
  ssh_genkeytypes: [],
})}`;

const ANSWER = /^([^]*)\nexit status (\d+)\n$/;

/** A Debian system with systemd and cloud-init in QEMU. Its console is written to console.log in the trial's folder. */
export interface Guest {
  /** Runs a script as root and returns its output. Throws if one of its commands fails. */
  run(script: string): Promise<string>;
}

/** Boots a guest whose cloud-init reads its data from the address `seed`. */
export async function bootGuest({ folder, afterwards }: Trial, seed: string): Promise<Guest> {
  if (!existsSync(IMAGE)) await runProgram(["/bin/sh", "-c", MAKE_IMAGE, IMAGE]);
  const qemu = spawn(QEMU, machine(folder, seed), { cwd: folder, stdio: ["pipe", "pipe", "inherit"] });
  afterwards(() => void qemu.kill("SIGKILL"));
  const ended = new AbortController();
  qemu.once("exit", () => ended.abort(new Error("QEMU has exited")));
  let output = "";
  qemu.stdout.setEncoding("utf8").on("data", (text: string) => (output += text));
  return {
    async run(script) {
      output = "";
      qemu.stdin.write(`(set -e\n${script}\n) </dev/null 2>&1; printf '\\nexit status %s\\n' $?\n`);
      const signal = AbortSignal.any([ended.signal, AbortSignal.timeout(STEP_MS)]);
      while (!ANSWER.test(output)) await once(qemu.stdout, "data", { signal });
      const [, text = "", status] = ANSWER.exec(output) ?? [];
      if (status !== "0") throw new Error(`this failed in the guest with status ${status}: ${script}\n${text}`);
      return text.trim();
    },
  };
}

function machine(folder: string, seed: string): string[] {
  const kernel = [
    "root=/dev/vda rw console=ttyS0 quiet panic=-1 no_timer_check mitigations=off cryptomgr.notests norandmaps",
    `systemd.default_timeout_start_sec=${STEP_MS / 1000} ds=nocloud-net;s=${seed}`,
  ];
  return [
    // KVM is not used, because inside another virtual machine it may exist and still be unable to boot Linux.
    "-m 2048 -accel tcg -nodefaults -display none -no-reboot -nic user,model=virtio -device virtio-rng".split(" "),
    "-device virtio-serial -chardev stdio,id=shell -device virtserialport,chardev=shell,name=shell".split(" "),
    ["-serial", `file:${join(folder, "console.log")}`, "-drive", `file=${IMAGE}/disk,format=raw,if=virtio,snapshot=on`],
    ["-kernel", `${IMAGE}/vmlinuz`, "-initrd", `${IMAGE}/initrd`, "-append", kernel.join(" ")],
  ].flat();
}
