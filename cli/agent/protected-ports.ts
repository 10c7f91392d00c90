import { hostname, networkInterfaces } from "node:os";
import type { ProtectedPort } from "#client/driver/contract";
import { isAny } from "./cluster-settings.ts";
import { consulVariables } from "./consul-settings.ts";
import type { AgentOptions } from "./options.ts";

/** Lists the ports of the agent, and those of the servers, Consul and Vault that it expects on this machine. */
export function protectedPortsOf(options: AgentOptions): ProtectedPort[] {
  const { settings, ports, dnsPort, serverEnabled, serverAddresses } = options;
  const own = [ports.http, ...(serverEnabled ? [ports.rpc, ports.serf] : [])];
  // Unlike the other ports of the agent, that of DNS is often needed by a job on another address.
  const dns = { address: settings.addresses?.dns ?? options.httpAddress, owner: "the agent" };
  const consul = Object.entries({ ...(process.env["CONSUL_HTTP_ADDR"] && { default: {} }), ...settings.consul });
  return [
    ...own.flatMap((port) => (port ? { address: "", port, owner: "the agent" } : [])),
    ...(dnsPort ? [{ ...dns, port: dnsPort }] : []),
    ...serverAddresses.flatMap((address) => localPorts("a server", address)),
    ...consul.flatMap(([name, block]) => [
      ...localPorts("Consul", consulVariables(name, block)["CONSUL_HTTP_ADDR"] ?? "127.0.0.1:8500"),
      ...localPorts("Consul", settings.consul?.[name]?.grpc_address),
    ]),
    ...Object.values(settings.vault ?? {}).flatMap(({ enabled, address }) =>
      enabled ? localPorts("Vault", address) : [],
    ),
  ];
}

/** Names are not looked up, because the agent must be able to start while DNS is down. */
function localPorts(owner: string, written = ""): ProtectedPort[] {
  const text = written.includes("://") ? written : `http://${written}`;
  if (!URL.canParse(text)) return [];
  const url = new URL(text);
  const host = url.hostname.replace(/^\[|\]$/g, "");
  const port = Number(url.port || (url.protocol === "https:" ? 443 : 80));
  return host === "" ? [] : localAddressesOf(host).map((address) => ({ address, port, owner }));
}

function localAddressesOf(host: string): string[] {
  if (host === "localhost" || isAny(host)) return ["127.0.0.1", "::1"];
  if (host === hostname().toLowerCase()) return [""];
  const isOwn = Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === host));
  return isOwn || host.startsWith("127.") ? [host] : [];
}
