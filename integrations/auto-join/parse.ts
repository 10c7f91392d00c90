import { err, ok, type Result } from "#core/base";
import type { Provider } from "./lookup.ts";

const LENGTH_MAX = 8192;

interface ProviderRow {
  readonly required: readonly string[];
  readonly optional: readonly string[];
  /** Providers are loaded on first use, because most agents need none of them. */
  readonly load: () => Promise<{ readonly addresses: Provider }>;
}

function row(required: string, optional: string, load: ProviderRow["load"]): ProviderRow {
  return { required: required.match(/\S+/g) ?? [], optional: optional.split(" "), load };
}

const AWS_KEYS =
  "region addr_type access_key_id secret_access_key session_token service ecs_cluster ecs_family endpoint";
const AZURE_KEYS =
  "tenant_id client_id subscription_id secret_access_key tag_name tag_value resource_group vm_scale_set";
const GCE_KEYS = "project_name tag_value label_key label_value zone_pattern credentials_file";
const K8S_KEYS = "kubeconfig namespace label_selector field_selector host_network";

const providers: ReadonlyMap<string, ProviderRow> = new Map([
  ["aws", row("tag_key tag_value", AWS_KEYS, () => import("./aws.ts"))],
  ["azure", row("", AZURE_KEYS, () => import("./azure.ts"))],
  ["digitalocean", row("tag_name", "region api_token", () => import("./digitalocean.ts"))],
  ["gce", row("", GCE_KEYS, () => import("./gce.ts"))],
  ["k8s", row("", K8S_KEYS, () => import("./kubernetes.ts"))],
]);

export interface AutoJoin {
  readonly provider: string;
  readonly load: ProviderRow["load"];
  readonly settings: ReadonlyMap<string, string>;
}

/** Says whether an entry in a list of servers is an auto-join string. No address contains an equals sign. */
export function isAutoJoin(address: string): boolean {
  return address.includes("=");
}

/** Reads an auto-join string. Its errors repeat no part of the string, because a misplaced secret could be anywhere. */
export function parseAutoJoin(text: string): Result<AutoJoin> {
  const pairs = pairsOf(text);
  if (!pairs.ok) return pairs;
  const settings = pairs.value;
  if (settings.has("exec"))
    return err("not_built", "this version cannot ask a program for the addresses of servers", {
      hint: "list their addresses, use a DNS name that resolves to all of them, or name a cloud provider",
    });
  const provider = settings.get("provider") ?? "";
  const known = providers.get(provider);
  if (!known) return invalid("names no known provider", `set provider to one of ${[...providers.keys()].join(", ")}`);
  const keys = ["provider", ...known.required, ...known.optional];
  const unknownAt = [...settings.keys()].findIndex((key) => !keys.includes(key));
  if (unknownAt >= 0)
    return invalid(`has an unknown key in pair ${unknownAt + 1}`, `the keys for ${provider} are ${keys.join(", ")}`);
  const missing = known.required.find((key) => !settings.get(key));
  if (missing) return invalid(`lacks ${missing}`, `${provider} needs ${known.required.join(" and ")}`);
  return ok({ provider, load: known.load, settings });
}

function pairsOf(text: string): Result<Map<string, string>> {
  if (text.length > LENGTH_MAX) return invalid(`is longer than ${LENGTH_MAX} characters`, "shorten its values");
  const pair = /\s*("(?:[^"\\]|\\.)*"|[^\s="\\]+)=("(?:[^"\\]|\\.)*"|[^\s"\\]*)(?:\s+|$)/suy;
  const pairs = new Map<string, string>();
  while (pair.lastIndex < text.length) {
    const [, key, value = ""] = pair.exec(text) ?? [];
    if (key === undefined)
      return invalid(
        `is malformed in pair ${pairs.size + 1}`,
        'write key=value, and put a value with spaces, backslashes or quotes in double quotes, as in key="a \\"b\\""',
      );
    if (pairs.has(unquoted(key))) return invalid(`repeats a key in pair ${pairs.size + 1}`, "give each key once");
    pairs.set(unquoted(key), unquoted(value));
  }
  return ok(pairs);
}

function unquoted(word: string): string {
  return word.startsWith('"') ? word.slice(1, -1).replace(/\\(.)/gsu, "$1") : word;
}

function invalid(problem: string, hint: string): Result<never> {
  return err("invalid", `the auto-join string ${problem}`, { hint });
}
