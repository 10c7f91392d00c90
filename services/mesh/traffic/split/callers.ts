import { escapeRegex } from "#core/values";
import { EnvoyAdmin } from "#integrations/envoy-admin";
import type { Share } from "#core/mesh";
import { readWanted, RunFolder, type RunRecord } from "#mesh/local";

/** An Envoy on this machine that calls the service, with the shares that it uses. */
export interface CallerState {
  readonly proxyId: string;
  /** The shares in its configuration, or undefined if it does not answer. */
  readonly applied: ReadonlyMap<string, number> | undefined;
  /** The number of requests to each subset since Envoy started. */
  readonly requests: ReadonlyMap<string, number>;
}

/** The answer to `/config_dump?resource=…`, in which `configs` holds the resources themselves. */
interface RouteDump {
  readonly configs?: readonly { readonly route_config?: RouteConfig }[];
}

interface RouteConfig {
  readonly name?: string;
  readonly virtual_hosts?: readonly {
    readonly routes?: readonly {
      readonly route?: {
        readonly cluster?: string;
        readonly weighted_clusters?: {
          readonly clusters?: readonly { readonly name: string; readonly weight?: number }[];
        };
      };
    }[];
  }[];
}

/** Returns the proxies on this machine that have the service as an upstream. */
export async function callersOf(root: string, service: string): Promise<CallerState[]> {
  const states: CallerState[] = [];
  for (const folder of RunFolder.all(root)) {
    const record = folder.read();
    if (!record?.envoy || !folder.leftEnvoy()) continue;
    const state = await callerState(folder, record, service);
    if (state) states.push(state);
  }
  return states;
}

async function callerState(
  folder: RunFolder,
  { proxyId }: RunRecord,
  service: string,
): Promise<CallerState | undefined> {
  const admin = new EnvoyAdmin({ socketPath: folder.adminSocket });
  const listeners = await admin.call(`/listeners`);
  if (!listeners.ok) return mayCall(folder, service) ? { proxyId, applied: undefined, requests: new Map() } : undefined;
  if (!isCallerOf(listeners.value, service)) return undefined;
  const dump = await admin.json<RouteDump>("/config_dump?resource=dynamic_route_configs");
  const counters = await admin.counters(`^cluster\\..*\\.${counterPattern(service)}\\..*\\.upstream_rq_total$`);
  return {
    proxyId,
    applied: dump.ok ? sharesIn(dump.value, service) : undefined,
    requests: counters.ok ? bySubset(counters.value) : new Map(),
  };
}

/** Returns a pattern for a service's name in the names of Envoy's counters, where colons become underscores. */
export function counterPattern(service: string): string {
  return escapeRegex(service.replaceAll(":", "_"));
}

/** Whether an Envoy has the service as an upstream, judged by its answer to `/listeners`. */
export function isCallerOf(listeners: string, service: string): boolean {
  return listeners.split("\n").some((line) => line.startsWith(`${service}:`) || line.startsWith(`${service}?dc=`));
}

/**
 * Whether an Envoy that does not answer may have the service as an upstream, judged by the listeners that it was last
 * sent. If every silent Envoy counted as a caller, a single one that hangs would block the splits and canaries of all
 * services.
 */
export function mayCall(folder: RunFolder, service: string): boolean {
  const listeners = readWanted(folder.path).flatMap(({ kind, name }) => (kind === "listener" ? [name] : []));
  return listeners.length === 0 || isCallerOf(listeners.join("\n"), service);
}

function sharesIn(dump: RouteDump, service: string): ReadonlyMap<string, number> {
  const route = (dump.configs ?? []).map((config) => config.route_config).find((config) => config?.name === service);
  return routedShares(route);
}

/** Returns the share of each subset in a route configuration, in per cent. */
export function routedShares(config: unknown): ReadonlyMap<string, number> {
  const action = (config as RouteConfig | undefined)?.virtual_hosts?.[0]?.routes?.at(-1)?.route;
  const clusters =
    action?.weighted_clusters?.clusters ?? (action?.cluster ? [{ name: action.cluster, weight: 10_000 }] : []);
  return new Map(clusters.map(({ name, weight }) => [subsetOf(name), (weight ?? 0) / 100]));
}

/** Adds up the counters of each subset. A subset with failover has a cluster for each of its targets. */
export function bySubset(counters: ReadonlyMap<string, number>): ReadonlyMap<string, number> {
  const sums = new Map<string, number>();
  for (const [name, value] of counters) {
    const subset = subsetOf(name.replace(/^cluster\./, ""));
    sums.set(subset, (sums.get(subset) ?? 0) + value);
  }
  return sums;
}

/** Returns the subset from a cluster's name: `v2` in `v2.api.default.dc1.internal.….consul`. */
function subsetOf(cluster: string): string {
  return cluster.replace(/^failover-target~\d+~/, "").split(".")[0] ?? "";
}

/** Whether a caller's configuration holds exactly these shares. */
export function hasShares({ applied }: CallerState, shares: readonly Share[]): boolean {
  if (!applied) return false;
  return shares.every(({ subset, percent }) => Math.abs((applied.get(subset) ?? 0) - percent) < 0.005);
}
