import { existsSync } from "node:fs";
import { ok, type Result } from "#core/base";
import type { Redirection } from "#core/connect";
import { namespacePath } from "./namespace.ts";
import { runLocked } from "./programs.ts";

/**
 * Sends the TCP connections of an allocation's network to its transparent proxy. The rules are inside the namespace, so
 * they disappear with it. The rules of each address family are added in one atomic step, and only if they are missing.
 */
export async function redirect(allocId: string, folder: string, wanted: Redirection): Promise<Result<unknown>> {
  const run = (words: readonly string[], stdin = "") =>
    runLocked(folder, ["nsenter", `--net=${namespacePath(allocId)}`, ...words], { stdin });
  const families = [
    { program: "iptables", table: "nat", rules: redirectingRules(wanted) },
    ...(existsSync("/proc/net/if_inet6") ? [{ program: "ip6tables", table: "filter", rules: ipv6Rules(wanted) }] : []),
  ];
  for (const { program, table, rules } of families) {
    if ((await run([program, "--wait", "-t", table, "-S", "DROVER-IN"])).ok) continue;
    const text = [`*${table}`, ":DROVER-IN - [0:0]", ...rules, "COMMIT", ""].join("\n");
    const added = await run([`${program}-restore`, "--wait", "--noflush"], text);
    if (!added.ok) return added;
  }
  return ok(undefined);
}

function redirectingRules(wanted: Redirection): string[] {
  const networks = ["127.0.0.0/8", ...wanted.exceptNetworks.filter((network) => /^[\d./]+$/.test(network))];
  return [
    ":DROVER-OUT - [0:0]",
    "-A PREROUTING -p tcp -j DROVER-IN",
    ...wanted.exceptInboundPorts.map((port) => `-A DROVER-IN -p tcp --dport ${port} -j RETURN`),
    `-A DROVER-IN -p tcp -j REDIRECT --to-ports ${wanted.inboundPort}`,
    "-A OUTPUT -p tcp -j DROVER-OUT",
    ...wanted.exceptUids.map((uid) => `-A DROVER-OUT -m owner --uid-owner ${uid} -j RETURN`),
    ...wanted.exceptOutboundPorts.map((port) => `-A DROVER-OUT -p tcp --dport ${port} -j RETURN`),
    ...networks.map((network) => `-A DROVER-OUT -d ${network} -j RETURN`),
    `-A DROVER-OUT -p tcp -j REDIRECT --to-ports ${wanted.outboundPort}`,
  ];
}

/**
 * Returns rules that drop incoming IPv6 connections, except to the proxy and to excluded ports. Only IPv4 is
 * redirected, so other hosts on the link could otherwise bypass the proxy through the group's link-local address.
 */
function ipv6Rules({ inboundPort, exceptInboundPorts }: Redirection): string[] {
  return [
    "-A INPUT ! -i lo -p tcp --syn -j DROVER-IN",
    ...[inboundPort, ...exceptInboundPorts].map((port) => `-A DROVER-IN -p tcp --dport ${port} -j RETURN`),
    "-A DROVER-IN -j DROP",
  ];
}
