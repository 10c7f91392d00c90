import { escapeRegex } from "#core/values";
import type { CallerReading, VersionReading } from "#core/canary";
import { EnvoyAdmin } from "#integrations/envoy-admin";
import {
  heldBy,
  type HeldResource,
  readStatistics,
  RunFolder,
  type RunRecord,
  type Statistics,
  versionReading,
} from "#mesh/local";
import { counterPattern, isCallerOf, mayCall, routedShares } from "../split/callers.ts";

/** The service to measure, and the subsets of its stable (`from`) and new (`to`) version. */
export interface Measured {
  readonly service: string;
  readonly from: string;
  readonly to: string;
}

const nothing: VersionReading = {
  started: 0,
  active: 0,
  completed: 0,
  errors: 0,
  latencies: [],
  retries: 0,
  healthy: undefined,
  ejected: 0,
};

/** Reads the counters of every proxy on this machine that calls the service. */
export async function readCallers(root: string, measured: Measured): Promise<CallerReading[]> {
  const found = RunFolder.all(root).map(async (folder) => {
    const record = folder.read();
    if (!record?.envoy || !folder.leftEnvoy()) return [];
    const reading = await readCaller(folder, record, measured);
    return reading ? [reading] : [];
  });
  return (await Promise.all(found)).flat().toSorted((left, right) => (left.id < right.id ? -1 : 1));
}

/**
 * The request counts of all callers on this machine for all versions of a service, since the callers' proxies started.
 */
export interface Totals {
  readonly callers: readonly string[];
  readonly completed: number;
  readonly errors: number;
}

export async function readTotals(root: string, service: string): Promise<Totals> {
  // Mirrored requests have clusters of their own (`mirror~…`), which this pattern does not match.
  const clusters = `(failover-target~[0-9]+~)?([^.~]+\\.)?${counterPattern(service)}\\.[^.]+\\.[^.]+\\.internal\\..*\\.consul`;
  const callers: string[] = [];
  let [completed, errors] = [0, 0];
  for (const folder of RunFolder.all(root)) {
    const record = folder.read();
    if (!record?.envoy || !folder.leftEnvoy()) continue;
    const admin = new EnvoyAdmin({ socketPath: folder.adminSocket });
    const listeners = await admin.call("/listeners");
    if (!listeners.ok || !isCallerOf(listeners.value, service)) continue;
    callers.push(record.proxyId);
    const counters = await admin.counters(`^cluster\\.${clusters}\\.(retry\\.)?upstream_rq_(completed|5xx)$`);
    if (!counters.ok) continue;
    for (const [name, value] of counters.value)
      if (name.endsWith("completed")) completed += value;
      else errors += value;
  }
  return { callers, completed, errors };
}

async function readCaller(
  folder: RunFolder,
  { proxyId, envoy }: RunRecord,
  measured: Measured,
): Promise<CallerReading | undefined> {
  const admin = new EnvoyAdmin({ socketPath: folder.adminSocket });
  const listeners = await admin.call("/listeners");
  const id = { id: proxyId, process: `${envoy?.pid} ${envoy?.start}` };
  const silent = { ...id, appliedPercent: undefined, refusal: undefined, canary: nothing, stable: nothing };
  if (!listeners.ok) return mayCall(folder, measured.service) ? silent : undefined;
  if (!isCallerOf(listeners.value, measured.service)) return undefined;
  // The counters are read after the configuration, so they are at least as recent and cover every version in it.
  const held = await heldBy(admin, folder.path);
  const stats = await readStatistics(admin, clustersOf(measured));
  if (!held || !stats.ok) return silent;
  const reading = (version: string): VersionReading => {
    const found = readingOf(stats.value, measured.service, version);
    // Envoy leaves out the number of endpoints if a version has had none since Envoy started.
    return { ...found, healthy: found.healthy ?? (hasVersion(held, measured.service, version) ? 0 : undefined) };
  };
  return {
    ...id,
    appliedPercent: appliedPercent(held, measured),
    refusal: held.find((resource) => concerns(resource, measured.service) && resource.refusal)?.refusal?.reason,
    canary: reading(measured.to),
    stable: reading(measured.from),
  };
}

function hasVersion(held: readonly HeldResource[], service: string, version: string): boolean {
  const beginning = `${version}.${service}.`;
  return held.some(
    ({ kind, name }) => kind === "cluster" && name.replace(/^failover-target~\d+~/, "").startsWith(beginning),
  );
}

function appliedPercent(held: readonly HeldResource[], { service, from, to }: Measured): number | undefined {
  const route = held.find(({ kind, name }) => kind === "route" && name === service);
  if (!route) return undefined;
  const shares = routedShares(route.config);
  // Until the first splitter is applied, the route names neither version and requests go to both. The share is then
  // undefined, not 0.
  return shares.get(to) ?? (shares.has(from) ? 0 : undefined);
}

function concerns({ kind, name }: HeldResource, service: string): boolean {
  if (kind === "cluster") return name.split(".").includes(service);
  return name === service || name.startsWith(`${service}:`);
}

function clustersOf({ service, from, to }: Measured): string {
  return `(failover-target~[0-9]+~)?(${escapeRegex(from)}|${escapeRegex(to)})\\.${counterPattern(service)}\\..*\\.consul`;
}

function readingOf(stats: Statistics, service: string, version: string): VersionReading {
  const beginning = `${version}.${service.replaceAll(":", "_")}.`;
  return versionReading(stats, (name) =>
    name.replace(/^cluster\.(?:failover-target~\d+~)?/, "").startsWith(beginning)
      ? name.slice(name.lastIndexOf(".consul.") + ".consul.".length)
      : undefined,
  );
}
