import { readFile, statfs } from "node:fs/promises";
import { hostname, machine, networkInterfaces, release, type, version } from "node:os";
import { REDACTED } from "#core/base";

/** Matches the environment variables whose values are shown. Any other may hold a secret, whatever its name is. */
const HARMLESS =
  /^(?:PATH|HOME|PWD|USER|LOGNAME|SHELL|TERM|TZ|TMPDIR|HOSTNAME|LANG|LC_[A-Z]+|NODE_OPTIONS|UV_THREADPOOL_SIZE)$/;
const MIB = 1024 * 1024;

/** Returns the body of `/v1/agent/host`. It includes the usage of the disks that hold `folders`. */
export async function hostData(folders: readonly string[]): Promise<string> {
  const variables = Object.entries(process.env).map(([name, value]) => [name, HARMLESS.test(name) ? value : REDACTED]);
  return JSON.stringify({
    OS: [type(), hostname(), release(), version(), machine()].join(" "),
    Network: addresses(),
    ResolvConf: await textOf("/etc/resolv.conf"),
    Hosts: await textOf("/etc/hosts"),
    Environment: Object.fromEntries(variables) as unknown,
    Disk: Object.fromEntries((await Promise.all(folders.map(diskOf))).flat()),
  });
}

function addresses(): object[] {
  return Object.entries(networkInterfaces()).flatMap(([name, all = []]) =>
    all.map(({ cidr, address, family, mac }) => ({ name, address: cidr ?? address, type: family, mac })),
  );
}

function textOf(path: string): Promise<string> {
  return readFile(path, "utf8").catch((error: Error) => error.message);
}

async function diskOf(folder: string): Promise<[string, object][]> {
  const disk = await statfs(folder).catch(() => undefined);
  if (!disk) return [];
  const mebibytes = (blocks: number): number => Math.floor((blocks * disk.bsize) / MIB);
  return [[folder, { DiskMB: mebibytes(disk.blocks), UsedMB: mebibytes(disk.blocks - disk.bfree) }]];
}
