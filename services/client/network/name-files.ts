import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { hostname as nodeHostname } from "node:os";
import { err, ok, type Result } from "#core/base";
import type { AllocNetworkStatus, DNSConfig } from "#core/model";

/** The longest host name that the kernel accepts. */
const HOSTNAME_LENGTH_MAX = 64;

export function isLoopback(address: string): boolean {
  return address.startsWith("127.") || address === "::1";
}

export function checkHostname(name: string): Result<void> {
  const isValid = name.length <= HOSTNAME_LENGTH_MAX && name.split(".").every((label) => /^\w[\w-]*$/.test(label));
  if (name === "" || isValid) return ok(undefined);
  const rule = `a DNS name of at most ${HOSTNAME_LENGTH_MAX} characters`;
  return err("invalid", `network.hostname must be ${rule}, but it is ${JSON.stringify(name)}`);
}

/** Returns /etc/hosts for a group with its own network. Many programs fail if they cannot resolve the name of their host. */
export function hostsText(hostname: string, { address, addressIPv6 }: AllocNetworkStatus): string {
  const own = [...new Set([address || "127.0.0.1", addressIPv6])].filter((each) => each !== "");
  const named = own.map((each) => `${each} ${hostname || nodeHostname()}`);
  return ["127.0.0.1 localhost", "::1 localhost ip6-localhost ip6-loopback", ...named, ""].join("\n");
}

/** Returns /etc/resolv.conf. Each of the three lists comes from the first source in which it is not empty. */
export function resolvText(sources: readonly (DNSConfig | null)[]): Result<string> {
  const first = (key: keyof DNSConfig) => sources.find((source) => source?.[key]?.length)?.[key] ?? [];
  const [servers, searches, options] = [first("servers"), first("searches"), first("options")];
  const server = servers.find((each) => isIP(each) === 0);
  if (server !== undefined) return err("invalid", `the DNS server ${JSON.stringify(server)} must be an IP address`);
  const word = [...searches, ...options].find((each) => !/^\S+$/.test(each));
  if (word !== undefined) return err("invalid", `${JSON.stringify(word)} in network.dns must be a single word`);
  const lines = [...servers.map((each) => ["nameserver", each]), ["search", ...searches], ["options", ...options]];
  return ok(lines.flatMap((words) => (words.length > 1 ? `${words.join(" ")}\n` : [])).join(""));
}

/**
 * Returns the DNS settings of the node. A resolver on loopback cannot be reached from another namespace, so a group
 * with its own namespace gets only the other servers, or else the upstream servers of systemd-resolved.
 */
export function nodeDns(isInNamespace: boolean): DNSConfig[] {
  const own = readResolv("/etc/resolv.conf");
  if (!isInNamespace) return [own];
  return [own, readResolv("/run/systemd/resolve/resolv.conf")].map(withoutLoopback);
}

function withoutLoopback(dns: DNSConfig): DNSConfig {
  return { ...dns, servers: (dns.servers ?? []).filter((server) => !isLoopback(server)) };
}

export function readResolv(path: string): DNSConfig {
  const lines = linesOf(path).map((line) =>
    line
      .replace(/[#;].*/, "")
      .trim()
      .split(/\s+/),
  );
  const after = (keyword: string) => lines.flatMap(([first, ...rest]) => (first === keyword ? rest : []));
  return { servers: after("nameserver").filter(isIP), searches: after("search"), options: after("options") };
}

function linesOf(path: string): string[] {
  try {
    return readFileSync(path, "utf8").split("\n");
  } catch {
    return [];
  }
}
