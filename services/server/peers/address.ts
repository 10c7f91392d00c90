import { isIPv6 } from "node:net";

/** Splits `host`, `host:port` or `[host]:port`. */
export function splitAddress(address: string, defaultPort = 0): { readonly host: string; readonly port: number } {
  const [, host = address, port] = (isIPv6(address) ? null : /^(.*):(\d+)$/.exec(address)) ?? [];
  return { host: host.replace(/^\[(.*)\]$/, "$1"), port: port === undefined ? defaultPort : Number(port) };
}

export function joinAddress(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}
