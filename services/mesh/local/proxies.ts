import { EnvoyAdmin } from "#integrations/envoy-admin";
import { isSame } from "#client/process";
import { RunFolder, type RunRecord } from "./run-folder.ts";
import { readRefused, type RefusedResources } from "./refused.ts";
import { addressesIn, readWanted, type WantedResources } from "./wanted.ts";

/** A resource that Envoy uses or has refused. */
export interface HeldResource {
  readonly kind: "cluster" | "listener" | "route" | "endpoint" | "secret";
  readonly name: string;
  /**
   * The version that Envoy uses. It is empty if Envoy never accepted the resource. For endpoints it is the list of
   * their addresses, because Envoy does not show a version for them.
   */
  readonly version: string;
  readonly refusal: { readonly reason: string; readonly version: string } | undefined;
  readonly config: unknown;
}

/** The current state of a proxy on this machine. */
export interface ProxyState {
  readonly record: RunRecord;
  /** Whether the Drover process that controls Envoy still runs. Envoy continues without it. */
  readonly isOwned: boolean;
  /** Whether Envoy runs. */
  readonly isRunning: boolean;
  /** Whether Envoy is connected to its control plane, or undefined if Envoy does not answer. */
  readonly isConnected: boolean | undefined;
  readonly envoyVersion: string;
  readonly resources: readonly HeldResource[];
}

interface ErrorState {
  readonly details?: string;
  readonly version_info?: string;
}

interface Dump {
  readonly configs?: readonly Readonly<Record<string, unknown>>[];
}

export async function proxiesOf(root: string): Promise<ProxyState[]> {
  const found = RunFolder.all(root).flatMap((folder) => {
    const record = folder.read();
    return record ? [stateOf(folder, record)] : [];
  });
  return (await Promise.all(found)).toSorted((left, right) => (left.record.proxyId < right.record.proxyId ? -1 : 1));
}

async function stateOf(folder: RunFolder, record: RunRecord): Promise<ProxyState> {
  const admin = new EnvoyAdmin({ socketPath: folder.adminSocket });
  const isRunning = record.envoy !== undefined && isSame(record.envoy);
  const state = await envoyStateOf(admin, readWanted(folder.path), readRefused(folder.path));
  return { record, isOwned: folder.liveOwner() !== undefined, isRunning, ...state };
}

/** Asks an Envoy for its state. `wanted` and `refused` are what its control plane knows. */
export async function envoyStateOf(
  admin: EnvoyAdmin,
  wanted: WantedResources,
  refused: RefusedResources,
): Promise<Pick<ProxyState, "isConnected" | "envoyVersion" | "resources">> {
  const [dump, counters, info] = await Promise.all([
    admin.json<Dump>("/config_dump?include_eds"),
    admin.counters("^control_plane\\.connected_state$"),
    admin.json<{ readonly version?: string }>("/server_info"),
  ]);
  return {
    isConnected: counters.ok ? (counters.value.get("control_plane.connected_state") ?? 0) === 1 : undefined,
    envoyVersion: info.ok ? (/\/(\d+\.\d+\.\d+)\//.exec(info.value.version ?? "")?.[1] ?? "") : "",
    resources: dump.ok ? withRefusals(await withTrueVersions(resourcesIn(dump.value), wanted), refused) : [],
  };
}

/**
 * Corrects the versions of listeners. If only the filters of a listener change, Envoy uses the new ones but still shows
 * the version of the listener before the change.
 */
async function withTrueVersions(
  held: readonly HeldResource[],
  sent: WantedResources,
): Promise<readonly HeldResource[]> {
  const wanted = new Map(sent.map(({ kind, name, version }) => [`${kind} ${name}`, version]));
  const isDoubtful = ({ kind, name, version }: HeldResource): boolean =>
    kind === "listener" && version !== "" && version !== wanted.get(`${kind} ${name}`);
  if (!held.some(isDoubtful)) return held;
  // Envoy's message types are loaded on demand, because that takes longer than the rest of a command.
  const { contentVersion } = await import("./content-version.ts");
  return held.map((resource) => {
    if (!isDoubtful(resource)) return resource;
    const { kind, name, config, version } = resource;
    return { ...resource, version: contentVersion(kind, name, config) ?? version };
  });
}

/**
 * Returns the resources that the Envoy of a run folder uses or has refused, without endpoints. The result is undefined
 * if Envoy does not answer.
 */
export async function heldBy(admin: EnvoyAdmin, folder: string): Promise<readonly HeldResource[] | undefined> {
  const dump = await admin.json<Dump>("/config_dump");
  return dump.ok ? withRefusals(resourcesIn(dump.value), readRefused(folder)) : undefined;
}

/**
 * Adds the refusals that only the control plane has recorded. Envoy's dump omits refused routes, and any resource of
 * which it has never accepted a version.
 */
function withRefusals(held: readonly HeldResource[], known: RefusedResources): HeldResource[] {
  const refused = new Map(known.map((each) => [`${each.kind} ${each.name}`, each]));
  const all = held.map((resource) => {
    const key = `${resource.kind} ${resource.name}`;
    const found = refused.get(key);
    refused.delete(key);
    return found && !resource.refusal ? { ...resource, refusal: found } : resource;
  });
  const others = [...refused.values()].map((refusal) => {
    const kind = refusal.kind as HeldResource["kind"];
    return { kind, name: refusal.name, version: "", refusal, config: undefined };
  });
  return [...all, ...others];
}

/** The lists of Envoy's configuration dump by kind of resource, and the field that holds the resource. */
const places = [
  { kind: "cluster", list: "dynamic_active_clusters", field: "cluster" },
  { kind: "cluster", list: "dynamic_warming_clusters", field: "cluster" },
  { kind: "listener", list: "dynamic_listeners", field: "listener" },
  { kind: "route", list: "dynamic_route_configs", field: "route_config" },
  { kind: "endpoint", list: "dynamic_endpoint_configs", field: "endpoint_config" },
] as const;

function resourcesIn({ configs = [] }: Dump): HeldResource[] {
  return configs.flatMap((config) =>
    places.flatMap(({ kind, list, field }) => {
      const rows = (config[list] ?? []) as readonly Readonly<Record<string, unknown>>[];
      return rows.filter((row) => !isLeaving(row)).map((row) => heldResource(kind, field, row));
    }),
  );
}

/** Whether a listener has been removed and is only draining its open connections. */
function isLeaving(row: Readonly<Record<string, unknown>>): boolean {
  const isUsed = ["active_state", "warming_state", "error_state"].some((state) => row[state] !== undefined);
  return row["draining_state"] !== undefined && !isUsed;
}

function heldResource(kind: HeldResource["kind"], field: string, row: Readonly<Record<string, unknown>>): HeldResource {
  // A listener is nested one level deeper, below the state that it is in.
  const active = (row["active_state"] ?? row["warming_state"] ?? row) as Readonly<Record<string, unknown>>;
  const config = active[field] as { readonly name?: string; readonly cluster_name?: string } | undefined;
  const error = row["error_state"] as ErrorState | undefined;
  const name = config?.name ?? config?.cluster_name ?? row["name"];
  return {
    kind,
    name: textOf(name),
    version: kind === "endpoint" ? addressesIn(config) : textOf(active["version_info"]),
    refusal: error && { reason: error.details ?? "", version: error.version_info ?? "" },
    config,
  };
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : "";
}
