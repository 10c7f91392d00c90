import { ok, err, type Result } from "#core/base";
import { findRunRoot, RunFolder } from "./run-folder.ts";
import { readWanted, type WantedResources } from "./wanted.ts";
import { type HeldResource, proxiesOf } from "./proxies.ts";

export interface ConfigReport {
  readonly proxyId: string;
  readonly held: readonly HeldResource[];
  readonly differences: readonly string[];
}

/** Reports the configuration of a proxy's Envoy and its differences from the configuration that the proxy sent. */
export async function configOf(
  name: string,
  env: Readonly<Record<string, string | undefined>>,
): Promise<Result<ConfigReport>> {
  const root = findRunRoot(env);
  if (!root.ok) return root;
  const proxies = await proxiesOf(root.value);
  // An exact match wins, even if the same ID is also a prefix of another proxy's ID.
  const exact = proxies.filter(({ record }) => record.proxyId === name);
  const found =
    exact.length > 0
      ? exact
      : proxies.filter(({ record }) => record.proxyId.startsWith(name) || record.serviceId === name);
  const [proxy, second] = found;
  if (!proxy)
    return err("not_found", `no proxy ${JSON.stringify(name)} runs on this machine`, {
      hint:
        proxies.length === 0
          ? "this machine runs no mesh proxies; `drover mesh proxy` starts one"
          : `there are ${proxies.map(({ record }) => record.proxyId).join(", ")}`,
    });
  if (second)
    return err(
      "bad_request",
      `the IDs of several proxies begin with ${JSON.stringify(name)}: ${found.map(({ record }) => record.proxyId).join(", ")}`,
    );
  const folder = RunFolder.all(root.value).find((each) => each.read()?.proxyId === proxy.record.proxyId);
  const wanted = folder ? readWanted(folder.path) : [];
  return ok({
    proxyId: proxy.record.proxyId,
    held: proxy.resources,
    differences: differencesOf(wanted, proxy.resources),
  });
}

/**
 * Returns a line for each resource that is missing, outdated, refused or superfluous. Secrets are left out, because
 * Envoy does not show them.
 */
export function differencesOf(wanted: WantedResources, held: readonly HeldResource[]): string[] {
  const lines: string[] = [];
  const byKey = new Map(held.map((resource) => [`${resource.kind} ${resource.name}`, resource]));
  const shown = wanted.filter(({ kind }) => kind !== "secret");
  for (const { kind, name, version } of shown) {
    const has = byKey.get(`${kind} ${name}`);
    if (has?.refusal) lines.push(`! ${kind} ${name}: refused: ${has.refusal.reason}`);
    else if (!has || (has.version === "" && kind !== "endpoint")) lines.push(`- ${kind} ${name}: missing`);
    else if (has.version !== version) lines.push(`~ ${kind} ${name}: has ${has.version}, should have ${version}`);
  }
  const names = new Set(shown.map(({ kind, name }) => `${kind} ${name}`));
  // Envoy itself creates an endpoint assignment for every static cluster, so assignments are never superfluous.
  const others = held.filter(({ kind }) => kind !== "endpoint" && kind !== "secret");
  const used = new Set<string>();
  for (const { kind, config } of held) if (kind === "listener") addRoutes(config, used);
  for (const { kind, name } of others) {
    // Envoy keeps the routes of a replaced listener until that listener's connections have ended.
    const isLeaving = kind === "route" && !used.has(name);
    if (!names.has(`${kind} ${name}`) && !isLeaving) lines.push(`+ ${kind} ${name}: should not be there`);
  }
  return lines;
}

/** Collects the names of the route configurations to which a listener refers. */
function addRoutes(part: unknown, names: Set<string>): void {
  if (typeof part !== "object" || part === null) return;
  if ("route_config_name" in part && typeof part.route_config_name === "string") names.add(part.route_config_name);
  for (const inner of Object.values(part)) addRoutes(inner, names);
}
