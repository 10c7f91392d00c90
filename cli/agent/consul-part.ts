import { connect } from "node:net";
import { err, ok, type Result } from "#core/base";
import { agentRegistrations, type AgentRole } from "#core/consul";
import { AgentConsul, type ClusterSettings, type ConsulApi } from "#client/consul";
import { joinAddress } from "#server/peers";
import { advertised, isAny } from "./cluster-settings.ts";
import { type ConsulBlock, consulVariables, withSettingName } from "./consul-settings.ts";
import type { Machine } from "./machine.ts";
import type { AgentOptions } from "./options.ts";

const AUTH_METHOD = "nomad-workloads";
const DEFAULT_PORT = 8500;
/** The default of `consul.timeout`. */
const TIMEOUT_MS = 5_000;

type Ports = Pick<Machine, "clock" | "timers" | "random" | "logger" | "outages">;

export function openConsul(
  { settings, nodeName, region, httpAddress, ports }: AgentOptions,
  machine: Ports,
): AgentConsul {
  const own = { ...machine, logger: machine.logger.child("consul") };
  const blocks = Object.entries<ConsulBlock>({ default: {}, ...settings.consul });
  const agentServiceNames = (["server", "client"] as const).map((role) =>
    serviceNameOf(role, settings.consul?.["default"]),
  );
  const clusters = blocks.map(([name, block]): ClusterSettings => {
    const isConfigured = settings.consul?.[name] !== undefined || Boolean(process.env["CONSUL_HTTP_ADDR"]);
    return {
      name,
      isConfigured,
      agentServiceNames,
      authMethods: { service: block.service_auth_method ?? AUTH_METHOD, task: block.task_auth_method ?? AUTH_METHOD },
      lendsAgentToken: settings.client?.template?.use_client_consul_token ?? false,
      connect: async () =>
        isConfigured || (await isListening())
          ? connectTo(name, block, own)
          : err(
              "unavailable",
              `no Consul agent listens on 127.0.0.1:${DEFAULT_PORT}; start one, or set consul.address`,
            ),
    };
  });
  return new AgentConsul(`${nodeName}.${region} ${joinAddress(httpAddress, ports.http)}`, clusters, own);
}

/**
 * Probes Consul's default port with a plain socket, so that a machine without Consul never loads the Consul package.
 */
function isListening(): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(DEFAULT_PORT, "127.0.0.1").unref();
    socket.on("error", () => resolve(false));
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
  });
}

async function connectTo(name: string, block: ConsulBlock, ports: Ports): Promise<Result<ConsulApi>> {
  const { addressFrom, LocalAgent, tokenFrom } = await import("#integrations/consul");
  const env = consulVariables(name, block);
  const address = addressFrom({}, env);
  if (!address.ok) return { ok: false, failure: withSettingName(address.failure, block) };
  const readToken = () => {
    const token = tokenFrom({}, env);
    return token.ok ? token.value : undefined;
  };
  const timeoutMs = block.timeout || TIMEOUT_MS;
  return ok(new LocalAgent(address.value, { ...ports, namespace: env["CONSUL_NAMESPACE"], timeoutMs, readToken }));
}

/** Registers the agent in its default cluster, and begins to synchronise all clusters. */
export function startConsul(configured: AgentOptions, { consul }: Machine, httpPort: number, hasGossip = false): void {
  const options = { ...configured, ports: { ...configured.ports, http: httpPort } };
  const block = options.settings.consul?.["default"];
  if (block && block.auto_advertise !== false) {
    const roles = [
      ...(options.serverEnabled
        ? [roleOf("server", hasGossip ? ["http", "rpc", "serf"] : ["http", "rpc"], block, options)]
        : []),
      ...(options.clientEnabled ? [roleOf("client", ["http"], block, options)] : []),
    ];
    consul.clusters.get("default")?.registry.advertise(roles.flatMap(agentRegistrations));
  }
  consul.start();
}

type PortName = keyof AgentOptions["ports"];
const titles = { http: "HTTP", rpc: "RPC", serf: "Serf" };

function serviceNameOf(role: AgentRole["role"], block: ConsulBlock | undefined): string {
  return block?.[`${role}_service_name`] ?? (role === "server" ? "nomad" : "nomad-client");
}

function roleOf(role: AgentRole["role"], tags: PortName[], block: ConsulBlock, options: AgentOptions): AgentRole {
  const checkName = (tag: PortName): string =>
    role === "client"
      ? (block.client_http_check_name ?? "Nomad Client HTTP Check")
      : (block[`server_${tag}_check_name`] ?? `Nomad Server ${titles[tag]} Check`);
  return {
    role,
    region: options.region,
    serviceName: serviceNameOf(role, block),
    tags: block.tags ?? [],
    failuresBeforeWarning: block[`${role}_failures_before_warning`],
    failuresBeforeCritical: block[`${role}_failures_before_critical`],
    ports: tags.map((tag) => ({ ...portOf(tag, block, options), checkName: checkName(tag) })),
  };
}

function portOf(
  tag: PortName,
  block: ConsulBlock,
  { settings, bindAddress, ports }: AgentOptions,
): Omit<AgentRole["ports"][number], "checkName"> {
  const bound = settings.addresses?.[tag] ?? bindAddress;
  const address = advertised(settings.advertise?.[tag], bound, ports[tag], true);
  const checked = block.checks_use_advertise ? address : joinAddress(isAny(bound) ? "127.0.0.1" : bound, ports[tag]);
  // If the API demands client certificates, Consul has none to present, so its check can only open a TCP connection.
  const secure = settings.tls?.verify_https_client ? "tcp" : "https";
  const httpProtocol = settings.tls?.http ? secure : "http";
  return { tag, advertised: address, checked, protocol: tag === "http" ? httpProtocol : "tcp" };
}
