import { allOf, type Endpoint, inNamespace, inRegion, READ, WRITE } from "./endpoint.ts";

/** The handlers also check the namespace of each volume in the body. */
const writing = {
  methods: WRITE,
  kind: "write",
  access: allOf(inNamespace("csi-write-volume"), inRegion("plugin:read")),
} as const;
const removing = { ...writing, methods: ["DELETE"] } as const;
const listing = {
  methods: READ,
  kind: "read",
  access: allOf(inNamespace("csi-list-volume", "csi-read-volume"), inRegion("plugin:read")),
} as const;
const plugin = { plugin_id: { type: "text", help: "the plugin whose controller is asked" } } as const;

/** The header in which a request without a body carries secrets for a plugin, as in `key=value,other=value`. */
export const CSI_SECRETS_HEADER = "x-nomad-csi-secrets";

/** The endpoints of CSI volumes and their snapshots. */
export const csiEndpoints = {
  "csi.register": {
    ...writing,
    path: "/v1/volume/csi/:id",
    help: "registers or updates CSI volumes that already exist at their provider",
  },
  "csi.register.list": { ...writing, path: "/v1/volumes", help: "is another path for registering CSI volumes" },
  "csi.create": {
    ...writing,
    path: "/v1/volume/csi/:id/create",
    help: "lets a controller create or expand CSI volumes",
  },
  "csi.read": {
    methods: READ,
    kind: "read",
    path: "/v1/volume/csi/:id",
    access: inNamespace("csi-read-volume", "csi-mount-volume"),
    help: "shows a CSI volume with its claims",
  },
  "csi.deregister": {
    ...removing,
    path: "/v1/volume/csi/:id",
    access: inNamespace("csi-write-volume"),
    query: { force: { type: "bool", help: "also forgets the claims of allocations that have ended" } },
    help: "forgets a CSI volume, and keeps its data",
  },
  "csi.delete": { ...removing, path: "/v1/volume/csi/:id/delete", help: "destroys a CSI volume with its data" },
  "csi.detach": {
    ...removing,
    path: "/v1/volume/csi/:id/detach",
    query: { node: { type: "text", help: "the id of the node" } },
    help: "frees the claims that ended allocations of a node have on a CSI volume",
  },
  "csi.external": {
    ...listing,
    path: "/v1/volumes/external",
    query: plugin,
    help: "lists the volumes that a storage provider has",
  },
  "csi.snapshots.list": {
    ...listing,
    path: "/v1/volumes/snapshot",
    query: plugin,
    help: "lists the snapshots that a storage provider has",
  },
  "csi.snapshots.create": { ...writing, path: "/v1/volumes/snapshot", help: "creates snapshots of CSI volumes" },
  "csi.snapshots.delete": {
    ...removing,
    path: "/v1/volumes/snapshot",
    query: { ...plugin, snapshot_id: { type: "text", help: "the id that the provider has given the snapshot" } },
    help: "deletes a snapshot of a CSI volume",
  },
  "csi.claim": {
    methods: ["POST"],
    kind: "write",
    path: "/v1/volumes/attach",
    access: { scope: "caller" },
    help: "claims and attaches a CSI volume for an allocation of the calling node",
  },
} as const satisfies Readonly<Record<string, Endpoint>>;
