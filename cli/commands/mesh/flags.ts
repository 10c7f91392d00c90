import { ok, type Result } from "#core/base";
import { type AddressFlags, type AdminPlace, parsePlace } from "#cli/mesh";
import type { Flag, Flags } from "#cli/shell";

/** The options that say how to reach the Consul agent. `rules` names the ACL rules that the token needs. */
export function consulFlags(rules: string): readonly Flag[] {
  return [
    { name: "consul-addr", type: "text", value: "url", help: "The Consul agent. Default http://127.0.0.1:8500." },
    {
      name: "token-file",
      type: "text",
      value: "path",
      help: `File with the ACL token, which needs ${rules}. Default CONSUL_HTTP_TOKEN_FILE or CONSUL_HTTP_TOKEN.`,
    },
    {
      name: "token",
      type: "text",
      value: "token",
      help: "The ACL token itself. Every user of this machine sees it in the process list: prefer -token-file.",
    },
  ];
}

export function consulOf(flags: Flags): AddressFlags {
  return { address: flags.text("consul-addr"), token: flags.text("token"), tokenFile: flags.text("token-file") };
}

/** The options of commands that run an Envoy. */
export const envoyFlags: readonly Flag[] = [
  { name: "mesh-gateway", type: "text", value: "name", help: "Service name of mesh gateways. Default mesh-gateway." },
  { name: "envoy", type: "text", value: "path", help: "Path of the Envoy binary. Default: envoy on the PATH." },
  {
    name: "admin-bind",
    type: "text",
    value: "address:port",
    help: "Opens Envoy's admin interface at this address, for everybody who can reach it. By default, it is only on a Unix socket that belongs to you.",
  },
];

export function adminBindOf(flags: Flags): Result<AdminPlace | undefined> {
  const named = flags.text("admin-bind");
  return named === undefined ? ok(undefined) : parsePlace(named, "-admin-bind");
}

/** The options of commands that run until a signal ends them. */
export const runningFlags: readonly Flag[] = [
  {
    name: "bootstrap",
    type: "bool",
    help: "Only prints the bootstrap configuration, for an Envoy that you start yourself.",
  },
  { name: "log-level", type: "text", value: "level", help: "Lowest level to log: trace, debug, info, warn or error." },
  { name: "log-json", type: "bool", help: "Writes logs as JSON." },
];
