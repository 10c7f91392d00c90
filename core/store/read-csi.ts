/** Combines CSI volumes and plugins with their claims and instances, as the API shows them. */
import { ownMember, pick } from "#core/base";
import {
  CSIPlugin,
  type CsiRole,
  csiRolesOf,
  type CSIVolListStub,
  CSIVolume,
  isSystemJob,
  type StoredCsiVolume,
} from "#core/model";
import { empty } from "#core/schema";
import type { PluginParts } from "./csi-plugins.ts";
import type { Store } from "./store.ts";

/** Returns a plugin without its instances. The cost does not depend on their number. */
export function csiPluginSummary(store: Store, id: string): CSIPlugin | undefined {
  const parts = store.csi.plugins.rows.get(id);
  if (!parts) return undefined;
  const { controller, node } = parts;
  const [job] = parts.jobs.values();
  const infos = [controller.healthy, node.healthy, controller.all, node.all].map(
    (rows) => rows.values().next().value?.[1],
  );
  const info = infos.find((each) => each !== undefined);
  const controllersExpected = expected(store, parts, "controller");
  return empty(CSIPlugin, {
    id,
    provider: info?.provider ?? "",
    version: info?.providerVersion ?? "",
    controllerRequired: controllersExpected > 0 || info?.requiresControllerPlugin === true,
    controllersHealthy: controller.healthy.size,
    controllersExpected,
    nodesHealthy: node.healthy.size,
    nodesExpected: expected(store, parts, "node"),
    createIndex: job?.createIndex ?? 0,
    modifyIndex: store.tableIndex("csi_plugins"),
  });
}

/** Returns the number of instances that the plugin's jobs ask for, or the number that run if that is larger. */
function expected(store: Store, parts: PluginParts, role: CsiRole): number {
  let count = 0;
  for (const job of parts.jobs.values()) {
    for (const group of job.taskGroups ?? []) {
      const isMeant = group.tasks?.some(
        ({ csiPluginConfig: plugin }) => plugin?.id === parts.id && csiRolesOf(plugin.type).includes(role),
      );
      if (!isMeant) continue;
      const counts = ownMember(store.summary(job.namespace, job.id)?.summary ?? {}, group.name);
      count += isSystemJob(job) ? (counts?.running ?? 0) + (counts?.starting ?? 0) : group.count;
    }
  }
  return Math.max(count, parts[role].all.size);
}

export function readCsiPlugin(store: Store, id: string): CSIPlugin | undefined {
  const [summary, parts] = [csiPluginSummary(store, id), store.csi.plugins.rows.get(id)];
  if (!summary || !parts) return undefined;
  return {
    ...summary,
    controllers: Object.fromEntries(parts.controller.all.values()),
    nodes: Object.fromEntries(parts.node.all.values()),
  };
}

/** Returns a volume without its secrets and allocations. */
export function readCsiVolume(store: Store, namespace: string, id: string): CSIVolume | undefined {
  const stored = store.csi.get(namespace, id);
  return stored && shown(store, stored);
}

export function csiVolumeStub(store: Store, stored: StoredCsiVolume): CSIVolListStub {
  const volume = shown(store, stored);
  return {
    ...volume,
    currentReaders: Object.keys(volume.readAllocs ?? {}).length,
    currentWriters: Object.keys(volume.writeAllocs ?? {}).length,
  };
}

function shown(store: Store, stored: StoredCsiVolume): CSIVolume {
  const { encrypted: _encrypted, growsOnNodes: _grows, ...volume } = stored;
  const plugin = csiPluginSummary(store, volume.pluginId) ?? empty(CSIPlugin);
  const claims = store.csi.claimsOn(volume.namespace, volume.id);
  const allocs = (isReader: boolean) =>
    Object.fromEntries(claims.filter(({ readOnly }) => readOnly === isReader).map(({ allocId }) => [allocId, null]));
  const hasPlugin = plugin.nodesHealthy > 0 && (!plugin.controllerRequired || plugin.controllersHealthy > 0);
  return empty(CSIVolume, {
    ...volume,
    ...pick(
      plugin,
      "provider",
      "controllerRequired",
      "controllersHealthy",
      "controllersExpected",
      "nodesHealthy",
      "nodesExpected",
    ),
    providerVersion: plugin.version,

    schedulable: hasPlugin && volume.operation === "",
    accessMode: claims[0]?.accessMode ?? "",
    attachmentMode: claims[0]?.attachmentMode ?? "",
    readAllocs: allocs(true),
    writeAllocs: allocs(false),
    claims,
  });
}
