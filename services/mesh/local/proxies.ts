import { setImmediate as nextTurn } from "node:timers/promises";
import { withEllipsis } from "#core/base";
import { hasMoreJsonValues } from "#core/wire";
import { type AnswerObject, EnvoyAdmin, isAnswerObject, objectsIn } from "#integrations/envoy-admin";
import { isSame } from "#client/process";
import { RunFolder, type RunRecord } from "./run-folder.ts";
import { readRefused, type RefusedResources } from "./refused.ts";
import { addressesIn, readWanted, type WantedResources } from "./wanted.ts";

/** A dump may list this many resources beyond those that were sent, for example from an earlier configuration. */
const OTHER_RESOURCES_MAX = 10_000;
const TEXT_LENGTH_MAX = 4_096;
/** Envoy shows its version between its commit and the kind of its build. */
const ENVOY_VERSION = /\/(\d{1,9}\.\d{1,9}\.\d{1,9})\//;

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

/**
 * Asks an Envoy for its state. `wanted` and `refused` are what its control plane knows. If the Envoy is not trusted,
 * `listenerValuesMax` says how many JSON values the listener of a name can have.
 */
export async function envoyStateOf(
  admin: EnvoyAdmin,
  wanted: WantedResources,
  refused: RefusedResources,
  listenerValuesMax: (name: string) => number = () => Infinity,
): Promise<Pick<ProxyState, "isConnected" | "envoyVersion" | "resources">> {
  const [dump, counters, info] = await Promise.all([
    admin.json("/config_dump?include_eds"),
    admin.counters("^control_plane\\.connected_state$"),
    admin.json("/server_info"),
  ]);
  const held = dump.ok ? resourcesIn(dump.value, wanted.length + OTHER_RESOURCES_MAX) : [];
  return {
    isConnected: counters.ok ? (counters.value.get("control_plane.connected_state") ?? 0) === 1 : undefined,
    envoyVersion: info.ok ? (ENVOY_VERSION.exec(textOf(objectOrNone(info.value)?.["version"]))?.[1] ?? "") : "",
    resources: dump.ok ? withRefusals(await withTrueVersions(held, wanted, listenerValuesMax), refused) : [],
  };
}

/**
 * Corrects the versions of listeners. If only the filters of a listener change, Envoy uses the new ones but still shows
 * the version of the listener before the change. Encoding is slow, so each listener that was sent is encoded at most
 * once, and in a turn of the event loop of its own.
 */
async function withTrueVersions(
  held: readonly HeldResource[],
  sent: WantedResources,
  valuesMax: (name: string) => number,
): Promise<readonly HeldResource[]> {
  const unchecked = new Map(sent.filter(({ kind }) => kind === "listener").map(({ name, version }) => [name, version]));
  const corrected = [...held];
  for (const [at, resource] of held.entries()) {
    const { kind, name, config, version } = resource;
    if (kind !== "listener" || !config || version === "" || version === (unchecked.get(name) ?? version)) continue;
    unchecked.delete(name);
    // Envoy's message types are loaded on demand, because that takes longer than the rest of a command.
    const { contentVersion } = await import("./content-version.ts");
    await nextTurn();
    if (hasMoreJsonValues(JSON.stringify(config), valuesMax(name), Infinity)) continue;
    corrected[at] = { ...resource, version: contentVersion(kind, name, config) ?? version };
  }
  return corrected;
}

/**
 * Returns the resources that the Envoy of a run folder uses or has refused, without endpoints. The result is undefined
 * if Envoy does not answer.
 */
export async function heldBy(admin: EnvoyAdmin, folder: string): Promise<readonly HeldResource[] | undefined> {
  const dump = await admin.json("/config_dump");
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

function resourcesIn(dump: unknown, countMax = Infinity): HeldResource[] {
  const held: HeldResource[] = [];
  for (const config of objectsIn(objectOrNone(dump)?.["configs"]))
    for (const { kind, list, field } of places)
      for (const row of objectsIn(config[list])) {
        if (held.length >= countMax) return held;
        if (!isLeaving(row)) held.push(heldResource(kind, field, row));
      }
  return held;
}

/** Whether a listener has been removed and is only draining its open connections. */
function isLeaving(row: AnswerObject): boolean {
  const isUsed = ["active_state", "warming_state", "error_state"].some((state) => row[state] !== undefined);
  return row["draining_state"] !== undefined && !isUsed;
}

function heldResource(kind: HeldResource["kind"], field: string, row: AnswerObject): HeldResource {
  // A listener is nested one level deeper, below the state that it is in.
  const active = objectOrNone(row["active_state"] ?? row["warming_state"]) ?? row;
  const config = objectOrNone(active[field]);
  const error = objectOrNone(row["error_state"]);
  const name = config?.["name"] ?? config?.["cluster_name"] ?? row["name"];
  return {
    kind,
    name: textOf(name),
    version: kind === "endpoint" ? addressesIn(config) : textOf(active["version_info"]),
    refusal: error && { reason: textOf(error["details"]), version: textOf(error["version_info"]) },
    config,
  };
}

function textOf(value: unknown): string {
  return typeof value === "string" ? withEllipsis(value, TEXT_LENGTH_MAX) : "";
}

function objectOrNone(value: unknown): AnswerObject | undefined {
  return isAnswerObject(value) ? value : undefined;
}
