import { once } from "node:events";
import { connect } from "node:net";

const CONNECT_MS = 3_000;
const TRIED_ADDRESSES_MAX = 8;

/** Chooses the first address that accepts a connection, because ssh and git can be pinned to only one. */
export async function reachableAddress(addresses: readonly string[], port: number): Promise<string | undefined> {
  for (const host of addresses.length > 1 ? addresses.slice(0, TRIED_ADDRESSES_MAX) : []) {
    const socket = connect({ host, port, signal: AbortSignal.timeout(CONNECT_MS) }).on("error", () => undefined);
    const connected = await once(socket, "connect").catch(() => undefined);
    socket.destroy();
    if (connected) return host;
  }
  // The node's configuration may name a jump host or another port.
  return addresses[0];
}

/**
 * Returns a configuration that makes ssh connect to the checked address of each URL, because a second lookup could give
 * another address. The first value of a setting counts, so the node's own rules win. Other hosts are left alone,
 * because the node's configuration may lead to them, as it does to a jump host.
 */
export function sshConfig(addresses: ReadonlyMap<URL, string>): string {
  const withPortsFirst = [...addresses].sort(([left], [right]) => Number(right.port) - Number(left.port));
  const rules = withPortsFirst.flatMap(([{ hostname, port }, address]) => {
    const host = hostname.replace(/^\[(.*)\]$/, "$1").toLowerCase();
    return [
      port === "" ? `Match host ${host}` : `Match host ${host} exec "test %p = ${port}"`,
      `HostName ${address}`,
      // Without an alias, ssh would look for the key of the host under its address.
      `HostKeyAlias ${port === "" || port === "22" ? host : `[${host}]:${port}`}`,
    ];
  });
  return ["Include /etc/ssh/ssh_config", ...rules, ""].join("\n");
}
