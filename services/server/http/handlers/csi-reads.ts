import { ok } from "#core/base";
import {
  type AllocListStub,
  CSIPlugin,
  CSIPluginListStub,
  CSIVolListStub,
  CSIVolume,
  type StoredCsiVolume,
} from "#core/model";
import { empty } from "#core/schema";
import {
  csiPluginSummary,
  csiVolumeStub,
  readAllocationStub,
  readCsiPlugin,
  readCsiVolume,
  type Store,
  watchKey,
} from "#core/store";
import { namespacedRows } from "../pages.ts";
import type { ApiRequest } from "../request.ts";
import { namespaceAt } from "../stubs.ts";
import { type Handler, readList, readOne } from "./handler.ts";

export const csiIdOf = (request: ApiRequest): string => request.params["id"] ?? "";

/** Returns those of the allocations that still exist and that the caller may read. */
function readable(store: Store, { caller }: ApiRequest, allocIds: readonly string[]): AllocListStub[] {
  return [...new Set(allocIds)]
    .flatMap((id) => store.allocations.slotOf(id) ?? [])
    .filter((slot) => caller.permissions.inNamespace(namespaceAt(slot, store), "read-job"))
    .map((slot) => readAllocationStub(store, slot, { resources: false, taskStates: false }));
}

export const listCsiVolumes: Handler = (request, ports) => {
  const [pluginId, nodeId] = [request.query("plugin_id") ?? "", request.query("node_id") ?? ""];
  return readList(
    {
      noun: CSIVolListStub,
      watch: () => [watchKey.table("csi_volumes"), watchKey.table("csi_plugins")],
      rows: (store) => namespacedRows(store.csi.volumes, request),
      isShown: (volume, { csi }) =>
        volume.id.startsWith(request.options.prefix) &&
        ["", volume.pluginId].includes(pluginId) &&
        (nodeId === "" || csi.claimsOn(volume.namespace, volume.id).some((claim) => claim.nodeId === nodeId)),
      token: ({ namespace, id }) => `${namespace}.${id}`,
      stub: (volume: StoredCsiVolume, store) => csiVolumeStub(store, volume),
      index: (store) => store.tableIndex("csi_volumes", "csi_plugins"),
    },
    request,
    ports,
  );
};

export const readVolume = readOne(
  CSIVolume,
  "volume not found",
  (request) => [watchKey.row("csi_volumes", csiIdOf(request), request.namespace), watchKey.table("csi_plugins")],
  (store, request) => {
    const volume = readCsiVolume(store, request.namespace, csiIdOf(request));
    if (!volume) return ok(undefined);
    const allocations = readable(
      store,
      request,
      (volume.claims ?? []).map(({ allocId }) => allocId),
    );
    // A blocking query must also return when only the claims or the plugin have changed.
    return ok({ ...volume, allocations, modifyIndex: store.tableIndex("csi_volumes", "csi_plugins") });
  },
  (store) => store.tableIndex("csi_volumes"),
);

export const listCsiPlugins: Handler = (request, ports) => {
  const { prefix, nextToken: from } = request.options;
  return readList(
    {
      noun: CSIPluginListStub,
      watch: () => [watchKey.table("csi_plugins")],
      rows: (store) => ok([...store.csi.plugins.rows.values(prefix, { from })].map(({ id }) => id)),
      token: (id) => id,
      stub: (id: string, store) => csiPluginSummary(store, id) ?? empty(CSIPlugin, { id }),
      index: (store) => Math.max(1, store.tableIndex("csi_plugins")),
    },
    request,
    ports,
  );
};

export const readPlugin = readOne(
  CSIPlugin,
  "plugin not found",
  (request) => [watchKey.row("csi_plugins", csiIdOf(request))],
  (store, request) => {
    const plugin = readCsiPlugin(store, csiIdOf(request));
    if (!plugin) return ok(undefined);
    const instances = [plugin.controllers, plugin.nodes].flatMap((each) => Object.values(each ?? {}));
    return ok({
      ...plugin,
      allocations: readable(
        store,
        request,
        instances.map(({ allocId }) => allocId),
      ),
    });
  },
  (store) => store.tableIndex("csi_plugins"),
);
