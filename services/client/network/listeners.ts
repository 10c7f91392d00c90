/** Reads the kernel's tables of sockets: https://docs.kernel.org/networking/proc_net_tcp.html. */
import { open } from "node:fs/promises";
import { endianness } from "node:os";
import { err, failureOf, type Result } from "#core/base";
import { formatIp } from "#core/values";
import { type NodePort, portsOverlap, unmappableText } from "#client/driver/contract";

const LISTENING = "0A";
const UNCONNECTED = "07";
/** Captures the local address, the local port and the state of a socket. */
const ROW = /^\s*\d+: (\w+):(\w+) \S+ (\w+)/;

/**
 * Refuses mappings that would take the traffic of a listening socket. A mapping is only a firewall rule, so the kernel
 * reports no conflict. Trying to bind the port instead would also fail if an outgoing connection happened to use it.
 */
export async function refusePortsInUse(mapped: readonly NodePort[]): Promise<Result<never> | undefined> {
  if (mapped.length === 0) return undefined;
  for (const table of ["tcp", "tcp6", "udp", "udp6"]) {
    try {
      const found = await findListener(table, mapped);
      if (!found) continue;
      const reason = `a program on the node listens on it (${table}, ${found.address})`;
      return err("conflict", unmappableText(found.port, reason));
    } catch (thrown) {
      // A kernel without IPv6 has no tables for it.
      if (table.endsWith("6") && (thrown as NodeJS.ErrnoException).code === "ENOENT") continue;
      return err("io", `cannot check which ports of the node are in use: ${failureOf(thrown).message}`);
    }
  }
  return undefined;
}

async function findListener(table: string, mapped: readonly NodePort[]): Promise<NodePort | undefined> {
  const isTcp = table.startsWith("tcp");
  await using file = await open(`/proc/net/${table}`);
  for await (const line of file.readLines()) {
    const [, address = "", port = "", state] = ROW.exec(line) ?? [];
    if (state === undefined || (!isTcp && state !== UNCONNECTED)) continue;
    // Listeners come first, so the many connections of a busy node need not be read.
    if (isTcp && state !== LISTENING) break;
    const listener = { address: addressOf(address), port: Number.parseInt(port, 16) };
    if (mapped.some((each) => portsOverlap(each, listener))) return listener;
  }
  return undefined;
}

/** The kernel prints an address as words of 32 bits in the byte order of the machine. */
function addressOf(hex: string): string {
  const bytes = Buffer.from(hex, "hex");
  if (endianness() === "LE") bytes.swap32();
  return formatIp({ bits: bytes.length === 4 ? 32 : 128, value: BigInt(`0x${bytes.toString("hex")}`) });
}
