import type { ConsulFacts } from "#core/consul";

/** The answer to `GET /v1/agent/self`. */
export interface AgentDescription {
  readonly Config?: Readonly<Record<string, string | boolean | undefined>>;
  readonly DebugConfig?: Readonly<Record<string, string | number | boolean | undefined>>;
}

export function factsOf({ Config: config = {}, DebugConfig: debug = {} }: AgentDescription): ConsulFacts {
  const isEnterprise = String(config["Version"]).includes("+ent");
  const values = {
    version: config["Version"],
    revision: config["Revision"],
    datacenter: config["Datacenter"],
    server: config["Server"],
    sku: isEnterprise ? "ent" : "oss",
    partition: isEnterprise ? (config["Partition"] ?? "default") : undefined,
    "ft.namespaces": isEnterprise,
    connect: debug["ConnectEnabled"],
    grpc: Number(debug["GRPCTLSPort"]) > 0 ? debug["GRPCTLSPort"] : debug["GRPCPort"],
    "dns.port": debug["DNSPort"],
  };
  const given = Object.entries(values).filter(([, value]) => value !== undefined && value !== "");
  return {
    nodeName: String(config["NodeName"] ?? ""),
    hasAcls: debug["ACLsEnabled"] !== false,
    defaultAllow: debug["ACLsEnabled"] === false || debug["ACLDefaultPolicy"] === "allow",
    attributes: Object.fromEntries(given.map(([name, value]) => [name, String(value)])),
  };
}
