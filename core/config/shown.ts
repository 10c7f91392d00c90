import { REDACTED } from "#core/base";
import type { Key, Keys, Tree } from "./key.ts";
import { agentKeys } from "./keys.ts";
import { isSecretName, withoutInlineSecrets } from "./redaction.ts";
import type { AgentSettings } from "./settings.ts";

const NS_PER_MS = 1_000_000;
const ACRONYMS: ReadonlySet<string> = new Set(
  "acl api ca cidr cni cpu csi dns gc grpc http https id jwt mb oidc rpc ssl tls ttl ui url uuid wal".split(" "),
);
/** The keys whose names in Nomad's API do not follow from their names in the configuration. */
const NAMES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    name: "NodeName",
    advertise: "AdvertiseAddrs",
    tls: "TLSConfig",
    consul: "Consuls",
    vault: "Vaults",
    plugin: "Plugins",
    keyring: "KEKProviders",
    leave_on_interrupt: "LeaveOnInt",
    leave_on_terminate: "LeaveOnTerm",
    "tls.http": "EnableHTTP",
    "tls.rpc": "EnableRPC",
    "consul.address": "Addr",
    "consul.ssl": "EnableSSL",
    "vault.address": "Addr",
    "vault.create_from_role": "Role",
    "server.encrypt": "EncryptKey",
    "client.cpu_total_compute": "CpuCompute",
    "client.memory_total_mb": "MemoryMB",
    "client.host_volume": "HostVolumes",
    "client.host_network": "HostNetworks",
    "client.template": "TemplateConfig",
    "audit.sink": "Sinks",
    "audit.filter": "Filters",
  }),
);

/**
 * Returns all keys of the configuration as `/v1/agent/self` shows them: with the names of Nomad's API, and without
 * secrets. A key that is not set is null.
 */
export function shownSettings(settings: AgentSettings): Readonly<Record<string, unknown>> {
  return shownBlock(settings, agentKeys, "");
}

function shownBlock(tree: Tree, keys: Keys, path: string): Tree {
  const members = Object.entries(keys).map(([name, key]): [string, unknown] => [
    NAMES.get(path + name) ?? name.split("_").map(capitalized).join(""),
    shownValue(tree[name], key, name, path),
  ]);
  return Object.fromEntries(members);
}

function capitalized(word: string): string {
  return ACRONYMS.has(word) ? word.toUpperCase() : word.charAt(0).toUpperCase() + word.slice(1);
}

function shownValue(value: unknown, key: Key, name: string, path: string): unknown {
  if (key.kind === "block") return shownBlock((value ?? {}) as Tree, key.keys, `${path}${name}.`);
  if ("keys" in key)
    return Object.entries((value ?? {}) as Record<string, Tree>).map(([label, block]) => ({
      ...shownBlock(block, key.keys, `${path}${name}.`),
      Name: label,
    }));
  if (value === undefined) return null;
  return key.kind === "duration"
    ? Math.round((value as number) * NS_PER_MS)
    : withoutSecrets(value, isSecretName(name));
}

/** Redacts the secrets in a value. It recurses, because the keys of maps and plugin blocks are not known in advance. */
function withoutSecrets(value: unknown, isSecret: boolean): unknown {
  if (typeof value === "string") return isSecret && value !== "" ? REDACTED : withoutInlineSecrets(value);
  if (Array.isArray(value)) return value.map((item) => withoutSecrets(item, isSecret));
  if (typeof value !== "object" || value === null) return isSecret && typeof value === "number" ? REDACTED : value;
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, withoutSecrets(item, isSecret || isSecretName(name))]),
  );
}
