import { isIPv6 } from "node:net";
import type { AgentSettings } from "#core/config";
import { parseBytes } from "#core/values";
import type { HostNames } from "#core/api";
import { isAutoJoin } from "#integrations/auto-join";
import { refuseAutoJoin } from "./auto-join.ts";
import { err, type LogLevel, ok, type Result } from "#core/base";
import { parseLevel } from "#cli/platform";
import { advertised, refuseClusterSettings } from "./cluster-settings.ts";
import { joiningBlock, refuseConsulSettings } from "./consul-settings.ts";
import { refuseAutoscalerSettings } from "./autoscaler-settings.ts";
import { refuseDynamicPorts } from "./dynamic-ports.ts";
import { refuseJobLimits } from "./job-limits.ts";
import { refuseMeshSettings } from "./mesh-settings.ts";
import { refuseKeyringSettings } from "./keyring-settings.ts";
import { refuseTlsSettings } from "./tls-settings.ts";
import { refuseTokenSettings } from "./token-settings.ts";

/** Settings from the command line, which override those of the configuration files. */
export interface AgentFlags {
  readonly dev: boolean;
  /** The values of `-config`, and the files that were found there. */
  readonly config?: { readonly paths: readonly string[]; readonly files: readonly string[] };
  readonly bind?: string | undefined;
  readonly region?: string | undefined;
  readonly datacenter?: string | undefined;
  readonly nodeName?: string | undefined;
  readonly dataDir?: string | undefined;
  readonly pluginDir?: string | undefined;
  readonly logLevel?: string | undefined;
  readonly logJson?: boolean | undefined;
  readonly httpPort?: number | undefined;
  readonly rpcPort?: number | undefined;
  readonly serfPort?: number | undefined;
  readonly server?: boolean | undefined;
  readonly client?: boolean | undefined;
  readonly servers: readonly string[] | undefined;
  readonly nodeClass?: string | undefined;
  readonly nodePool?: string | undefined;
  readonly meta?: Readonly<Record<string, string>> | undefined;
  readonly introductionToken?: string | undefined;
  readonly bootstrapExpect?: number | undefined;
  /** The options with which a server finds the others. */
  readonly joining?: AgentSettings["server"];
  readonly aclEnabled?: boolean | undefined;
}

/** The agent's complete options: configuration files, flags and defaults combined. */
export interface AgentOptions {
  readonly settings: AgentSettings;
  readonly configPaths: readonly string[];
  readonly configFiles: readonly string[];
  readonly isDev: boolean;
  readonly region: string;
  readonly datacenter: string;
  readonly nodeName: string;
  /** Empty with `-dev` unless it is set. The agent then creates a temporary folder and removes it on exit. */
  readonly dataDir: string;
  readonly bindAddress: string;
  readonly rpcAddress: string;
  readonly httpAddress: string;
  /** The names under which browsers may call the HTTP API. */
  readonly hostNames: HostNames;
  readonly connectionsPerAddress: number;
  /** `limits.rpc_max_conns_per_client`; 0 sets no limit. */
  readonly rpcConnectionsPerAddress: number;
  readonly ports: { readonly http: number; readonly rpc: number; readonly serf: number };
  /** The port on which this agent answers DNS. Undefined if it does not. */
  readonly dnsPort: number | undefined;
  readonly serverEnabled: boolean;
  readonly clientEnabled: boolean;
  /** The RPC addresses (`host:port`) of the servers, for an agent that does not run a server. */
  readonly serverAddresses: readonly string[];
  /** The cloud auto-join strings that an agent without a server uses to find servers. They may contain credentials. */
  readonly serverSearches: readonly string[];
  readonly introductionToken: string | undefined;
  readonly logLevel: LogLevel;
  readonly logJson: boolean;
  readonly allowsDebugging: boolean;
  readonly maxSourceBytes: number;
  readonly leaveOnInterrupt: boolean;
  readonly leaveOnTerminate: boolean;
}

const DEFAULT_PORTS = { http: 4646, rpc: 4647, serf: 4648 };
const CONNECTIONS_PER_ADDRESS = 200;
/**
 * The default limit of RPC connections per address, which is half of all connections that a server accepts. It is so
 * high because thousands of nodes, each with two connections, may share an address behind a NAT.
 */
const RPC_CONNECTIONS_PER_ADDRESS = 8192;
const LOOPBACK = "127.0.0.1";
const PORT_MAX = 65_535;
/** With `-dev`, the DNS port is this much above the port of the HTTP API, so it is 4653 by default. */
const DNS_AFTER_HTTP = 7;
const DNS_OFF = -1;

export function resolveOptions(files: AgentSettings, flags: AgentFlags, hostname: string): Result<AgentOptions> {
  const settings = withFlags(flags.dev ? forDev(files) : files, flags);
  const isDev = flags.dev;
  const bindAddress = flags.bind ?? settings.bind_addr ?? (isDev ? LOOPBACK : "0.0.0.0");
  const ports = portsOf(settings, flags);
  const level = flags.logLevel ?? settings.log_level ?? "info";
  const logLevel = parseLevel(level);
  if (logLevel === undefined)
    return err("invalid", `log_level ${JSON.stringify(level)} is not one of trace, debug, info, warn, error`);
  const options: AgentOptions = {
    settings,
    configPaths: flags.config?.paths ?? [],
    configFiles: flags.config?.files ?? [],
    isDev,
    region: settings.region ?? "global",
    datacenter: settings.datacenter ?? "dc1",
    nodeName: settings.name ?? hostname,
    dataDir: flags.dataDir ?? settings.data_dir ?? "",
    bindAddress,
    rpcAddress: settings.addresses?.rpc ?? bindAddress,
    httpAddress: settings.addresses?.http ?? bindAddress,
    hostNames: hostNamesOf(settings, hostname),
    connectionsPerAddress: settings.limits?.http_max_conns_per_client ?? CONNECTIONS_PER_ADDRESS,
    rpcConnectionsPerAddress: settings.limits?.rpc_max_conns_per_client ?? RPC_CONNECTIONS_PER_ADDRESS,
    ports,
    dnsPort: dnsPortOf(settings, isDev ? ports.http : 0),
    serverEnabled: flags.server ?? settings.server?.enabled ?? isDev,
    clientEnabled: flags.client ?? settings.client?.enabled ?? isDev,
    ...serversOf(settings),
    introductionToken: flags.introductionToken,
    logLevel,
    logJson: flags.logJson ?? settings.log_json ?? false,
    allowsDebugging: settings.enable_debug ?? isDev,
    maxSourceBytes: parseBytes(settings.server?.job_max_source_size ?? "1M") ?? 1_000_000,
    leaveOnInterrupt: settings.leave_on_interrupt ?? false,
    leaveOnTerminate: settings.leave_on_terminate ?? false,
  };
  return check(options);
}

/**
 * Adjusts the settings for `-dev`: enables the server and the client, and drops a `bootstrap_expect` of 0. Generated
 * configuration files often set unused keys to `false` or 0, and Nomad treats these values as unset.
 */
function forDev(files: AgentSettings): AgentSettings {
  const { bootstrap_expect: expected, ...server } = files.server ?? {};
  return {
    ...files,
    client: { ...files.client, enabled: true },
    server: { ...server, enabled: true, ...(expected ? { bootstrap_expect: expected } : {}) },
  };
}

function withFlags(files: AgentSettings, flags: AgentFlags): AgentSettings {
  const retryJoin = (flags.server ?? files.server?.enabled ?? flags.dev) ? undefined : flags.joining?.retry_join;
  const client = {
    ...files.client,
    ...(retryJoin && { server_join: { ...files.client?.server_join, retry_join: retryJoin } }),
    ...(flags.nodeClass !== undefined && { node_class: flags.nodeClass }),
    ...(flags.servers !== undefined && { servers: flags.servers }),
    ...(flags.nodePool !== undefined && { node_pool: flags.nodePool }),
    ...(flags.meta !== undefined && { meta: { ...files.client?.meta, ...flags.meta } }),
  };
  const server = {
    ...files.server,
    ...flags.joining,
    ...(flags.bootstrapExpect !== undefined && { bootstrap_expect: flags.bootstrapExpect }),
  };
  return {
    ...files,
    client,
    server,
    ...(flags.aclEnabled !== undefined && { acl: { ...files.acl, enabled: flags.aclEnabled } }),
    ...(flags.pluginDir !== undefined && { plugin_dir: flags.pluginDir }),
    ...(flags.region !== undefined && { region: flags.region }),
    ...(flags.datacenter !== undefined && { datacenter: flags.datacenter }),
    ...(flags.nodeName !== undefined && { name: flags.nodeName }),
  };
}

/** Returns the configured servers of a client. Addresses without a port get the default one. */
function serversOf({ client }: AgentSettings): Pick<AgentOptions, "serverAddresses" | "serverSearches"> {
  const named = [...(client?.servers ?? []), ...(client?.server_join?.retry_join ?? [])];
  const serverAddresses = named.filter((address) => !isAutoJoin(address)).map(withRpcPort);
  return { serverAddresses, serverSearches: named.filter(isAutoJoin) };
}

function refuseServerUrl({ client }: AgentSettings): Result<never> | undefined {
  const url = client?.servers?.find((address) => /^https?:\/\//i.test(address));
  if (url === undefined) return undefined;
  return err("invalid", `client.servers contains the URL ${url}`, {
    field: "client.servers",
    hint: `name each server as HOST:PORT with its RPC port, ${DEFAULT_PORTS.rpc} by default`,
  });
}

export function withRpcPort(address: string): string {
  if (isIPv6(address)) return `[${address}]:${DEFAULT_PORTS.rpc}`;
  return /:\d+$/.test(address) ? address : `${address}:${DEFAULT_PORTS.rpc}`;
}

export function advertisedHttp({ settings, httpAddress, ports }: AgentOptions): string {
  return advertised(settings.advertise?.http, httpAddress, ports.http, false);
}

function hostNamesOf(settings: AgentSettings, hostname: string): HostNames {
  const { name = hostname, addresses, advertise, http_api_allowed_hosts: allowed = [] } = settings;
  const own = [name, addresses?.http ?? "", advertise?.http ?? ""].filter((each) => each !== "");
  return { own: own.map((each) => each.toLowerCase()), allowed: allowed.map((each) => each.toLowerCase()) };
}

function portsOf(settings: AgentSettings, flags: AgentFlags): AgentOptions["ports"] {
  return {
    http: flags.httpPort ?? settings.ports?.http ?? DEFAULT_PORTS.http,
    rpc: flags.rpcPort ?? settings.ports?.rpc ?? DEFAULT_PORTS.rpc,
    serf: flags.serfPort ?? settings.ports?.serf ?? DEFAULT_PORTS.serf,
  };
}

/**
 * Returns the DNS port, or undefined if DNS is off. Without `ports.dns`, DNS is on only with `-dev`, on a port that is
 * derived from the HTTP port.
 */
function dnsPortOf({ ports }: AgentSettings, devHttpPort: number): number | undefined {
  if (ports?.dns !== undefined) return ports.dns === DNS_OFF ? undefined : ports.dns;
  const port = devHttpPort + DNS_AFTER_HTTP;
  return devHttpPort === 0 || port > PORT_MAX ? undefined : port;
}

function check(options: AgentOptions): Result<AgentOptions> {
  const { isDev, dataDir, serverEnabled, clientEnabled, ports, dnsPort: dns = 0, settings } = options;
  for (const [name, port] of Object.entries({ ...ports, dns })) {
    if (!(port >= 0 && port <= PORT_MAX))
      return err("invalid", `ports.${name} is ${port}, but must be between 0 and 65535`, { field: `ports.${name}` });
  }
  if (!isDev && dataDir === "")
    return err("invalid", 'Must specify "data_dir" config option or "data-dir" CLI flag', {
      field: "data_dir",
      hint: "start with -dev to try things out",
    });
  if (!isDev && !dataDir.startsWith("/"))
    return err("invalid", `data_dir must be given as an absolute path: got ${dataDir}`, { field: "data_dir" });
  if (!serverEnabled && !clientEnabled) {
    return err("invalid", "Must specify either server, client or dev mode for the agent.", {
      hint: "set server.enabled or client.enabled, or start with -dev",
    });
  }
  const refusal = serverEnabled
    ? (refuseClusterSettings(settings) ??
      refuseJobLimits(settings) ??
      refuseMeshSettings(settings) ??
      refuseAutoscalerSettings(settings))
    : undefined;
  if (refusal) return refusal;
  if (
    !serverEnabled &&
    options.serverAddresses.length + options.serverSearches.length === 0 &&
    !joiningBlock(settings, "client")
  )
    return err("invalid", "an agent without a server must know a server of its region", {
      field: "client.servers",
      hint: 'set client { servers = ["ADDRESS:4647"] } or -servers, add a consul block, or enable the server in the same agent',
    });
  return (
    (clientEnabled ? refuseDynamicPorts(settings) : undefined) ??
    refuseServerUrl(settings) ??
    refuseAutoJoin(settings) ??
    refuseTlsSettings(settings, serverEnabled) ??
    refuseConsulSettings(settings) ??
    refuseKeyringSettings(settings) ??
    refuseTokenSettings(settings) ??
    ok(options)
  );
}
