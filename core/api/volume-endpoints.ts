import { byQuery, type Endpoint, inNamespace, inNamespaceOf, inRegion, READ, WRITE } from "./endpoint.ts";

const reading = { methods: READ, kind: "read", access: inNamespace("host-volume-read") } as const;
const creating = { methods: WRITE, kind: "write", access: inNamespaceOf("volume", "host-volume-create") } as const;
const deleting = { methods: ["DELETE"], kind: "write", access: inNamespace("host-volume-delete") } as const;
const force = { type: "bool", help: "forgets the volume even if its node does not delete it" } as const;

/** The endpoints of dynamic host volumes, of the claims on sticky ones, and of storage plugins. */
export const volumeEndpoints = {
  "volumes.list": {
    ...reading,
    path: "/v1/volumes",
    access: byQuery(
      (query) => query("type") === "csi",
      inNamespaceOf("list", "csi-list-volume", "csi-read-volume"),
      inNamespaceOf("rows", "host-volume-read"),
    ),
    query: {
      type: { type: "text", help: "`host` or `csi`" },
      node_id: { type: "text", help: "only the volumes of this node" },
      plugin_id: { type: "text", help: "only the CSI volumes of this plugin" },
      node_pool: { type: "text", help: "only the volumes in this node pool" },
    },
    help: "lists volumes",
  },
  "volume.create": {
    ...creating,
    path: "/v1/volume/host/create",
    help: "lets a plugin create or change a host volume",
  },
  "volume.create.short": { ...creating, path: "/v1/volume/host/", help: "is another path for creating a host volume" },
  "volume.register": {
    ...creating,
    path: "/v1/volume/host/register",
    access: inNamespaceOf("volume", "host-volume-register"),
    help: "makes an existing path of a node a host volume",
  },
  "volume.read": { ...reading, path: "/v1/volume/host/:id", help: "shows a host volume and its allocations" },
  "volume.delete": { ...deleting, path: "/v1/volume/host/:id", query: { force }, help: "deletes a host volume" },
  "volume.delete.long": {
    ...deleting,
    path: "/v1/volume/host/:id/delete",
    query: { force },
    help: "is another path for deleting a host volume",
  },
  "claims.list": {
    ...reading,
    path: "/v1/volumes/claims",
    access: inNamespaceOf("list", "host-volume-read"),
    query: {
      job_id: { type: "text", help: "only the claims of this job" },
      task_group: { type: "text", help: "only the claims of groups with this name" },
      volume_name: { type: "text", help: "only the claims on volumes with this name" },
    },
    help: "lists the claims on sticky volumes",
  },
  "claim.delete": { ...deleting, path: "/v1/volumes/claim/:id", help: "deletes a claim on a sticky volume" },
  "plugins.list": {
    ...reading,
    path: "/v1/plugins",
    access: inRegion("plugin:list"),
    query: { type: { type: "text", help: "`csi`" } },
    help: "lists CSI plugins",
  },
  "plugin.read": {
    ...reading,
    path: "/v1/plugin/csi/:id",
    access: inRegion("plugin:read"),
    help: "shows a CSI plugin",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
