import { queryBool } from "#core/api";
import { failure, ok, type Result } from "#core/base";
import { HostVolume, HostVolumeClaim, HostVolumeRequest, HostVolumeResponse, HostVolumeStub } from "#core/model";
import { readAllocationStub, type Store, volumeUsers, watchKey } from "#core/store";
import { encodeJson, encodeValue } from "#core/wire";
import { namespacedRows } from "../pages.ts";
import { failed, json, text, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import { namespaceAt } from "../stubs.ts";
import { listCsiPlugins, listCsiVolumes, readPlugin } from "./csi-reads.ts";
import { filterOn, type Handler, type Handlers, readList, readOne, withFlags } from "./handler.ts";

const idOf = (request: ApiRequest): string => (request.params["id"] ?? "").toLowerCase();
const tokenOf = ({ namespace, id }: HostVolume | HostVolumeClaim): string => `${namespace}.${id}`;
/**
 * Returns the index of the table, but at least 1, because a blocking query with index 0 would not wait for the first
 * volume.
 */
const volumesIndex = (store: Store): number => Math.max(1, store.tableIndex("host_volumes"));

/** Whether a row has the prefix and the values that the request asks for. The keys of `values` are query parameters. */
function isWanted(request: ApiRequest, id: string, values: Readonly<Record<string, string>>): boolean {
  return (
    id.startsWith(request.options.prefix) &&
    Object.entries(values).every(([name, value]) => ["", value].includes(request.query(name) ?? ""))
  );
}

const listHostVolumes: Handler = (request, ports) =>
  readList(
    {
      noun: HostVolumeStub,
      watch: () => [watchKey.table("host_volumes")],
      rows: (store) => namespacedRows(store.volumes.rows, request),
      isShown: ({ id, nodeId, nodePool }, { nodes }) =>
        isWanted(request, id, { node_id: nodeId, node_pool: nodes.get(nodeId)?.nodePool ?? nodePool }),
      filter: filterOn(HostVolume, (volume: HostVolume) => volume),
      token: tokenOf,
      stub: (volume: HostVolume) => volume,
      index: volumesIndex,
    },
    request,
    ports,
  );

const list: Handler = (request, ports) => {
  const type = request.query("type") ?? "";
  if (type === "host") return listHostVolumes(request, ports);
  if (type === "csi") return listCsiVolumes(request, ports);
  return type === "" ? json("[]") : text("resource not found", 404);
};

function find(store: Store, request: ApiRequest): Result<HostVolume | undefined> {
  const volume = store.volumes.get(request.namespace, idOf(request));
  if (!volume) return ok(undefined);
  const isReadable = (slot: number): boolean =>
    request.caller.permissions.inNamespace(namespaceAt(slot, store), "read-job");
  const allocations = volumeUsers(store, volume)
    .filter(isReadable)
    .map((slot) => readAllocationStub(store, slot, { resources: false, taskStates: false }));
  return ok({ ...volume, allocations });
}

function put(origin: "create" | "register"): Handler {
  return async (request, ports) => {
    const body = decodeBody(HostVolumeRequest, request.body);
    if (!body.ok) return failed(body.failure);
    const { volume } = body.value;
    if (!volume) return failed(failure("bad_request", "the request contains no volume", { field: "Volume" }));
    const namespace = request.sees ? request.namespace : volume.namespace || request.namespace;
    const made = await ports.volumes.put({ ...volume, namespace }, origin, request.caller);
    if (!made.ok) return failed(made.failure);
    return json(encodeJson(HostVolumeResponse, { ...made.value, warnings: "" }), writeHeaders(made.value.index));
  };
}

const remove = withFlags(
  (request) => queryBool(request.query, "force"),
  async (request, ports, isForced) => {
    const deleted = await ports.volumes.delete(request.namespace, idOf(request), isForced);
    return deleted.ok
      ? json(encodeValue({ Index: deleted.value.index }), writeHeaders(deleted.value.index))
      : failed(deleted.failure);
  },
);

const listClaims: Handler = (request, ports) =>
  readList(
    {
      noun: HostVolumeClaim,
      watch: () => [watchKey.table("host_volume_claims")],
      rows: (store) => namespacedRows(store.volumes.claims, request),
      isShown: ({ id, jobId, taskGroupName, volumeName }) =>
        isWanted(request, id, { job_id: jobId, task_group: taskGroupName, volume_name: volumeName }),
      token: tokenOf,
      stub: (claim: HostVolumeClaim) => claim,
      index: (store) => Math.max(1, store.tableIndex("host_volume_claims")),
    },
    request,
    ports,
  );

const deleteClaim: Handler = async (request, ports) => {
  const deleted = await ports.volumes.deleteClaim(request.namespace, idOf(request));
  return deleted.ok
    ? { kind: "empty", status: 200, headers: writeHeaders(deleted.value.index) }
    : failed(deleted.failure);
};

const listPlugins: Handler = (request, ports) => {
  const type = request.query("type") ?? "";
  if (type === "csi") return listCsiPlugins(request, ports);
  return type === "" ? json("[]") : { kind: "empty", status: 200 };
};

export const volumeHandlers = {
  "volumes.list": list,
  "volume.create": put("create"),
  "volume.create.short": put("create"),
  "volume.register": put("register"),
  "volume.read": readOne(
    HostVolume,
    "volume not found",
    (request) => [watchKey.row("host_volumes", idOf(request), request.namespace)],
    find,
    volumesIndex,
  ),
  "volume.delete": remove,
  "volume.delete.long": remove,
  "claims.list": listClaims,
  "claim.delete": deleteClaim,
  "plugins.list": listPlugins,
  "plugin.read": readPlugin,
} satisfies Partial<Handlers>;
