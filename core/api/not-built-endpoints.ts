import type { Access } from "./access.ts";
import { type Endpoint, inNamespace, type Method, READ, WRITE } from "./endpoint.ts";

const CHANGE: readonly Method[] = [...WRITE, "DELETE"];

function notBuilt(methods: readonly Method[], path: string, access: Access): Endpoint & { readonly kind: "local" } {
  return { methods, path, kind: "local", access, help: "is not built yet" };
}

/** These endpoints of Nomad's API are not built yet, and say so to callers who may use them. */
export const notBuiltEndpoints = {
  "csi.volumes.write": notBuilt(WRITE, "/v1/volumes", inNamespace("csi-write-volume")),
  "csi.volume.write": notBuilt(CHANGE, "/v1/volume/csi/:id+", inNamespace("csi-write-volume")),
  "csi.volume": notBuilt(READ, "/v1/volume/csi/:id+", inNamespace("csi-read-volume")),
  "csi.external": notBuilt(READ, "/v1/volumes/external", inNamespace("csi-list-volume")),
  "csi.snapshots.write": notBuilt(CHANGE, "/v1/volumes/snapshot", inNamespace("csi-write-volume")),
  "csi.snapshots": notBuilt(READ, "/v1/volumes/snapshot", inNamespace("csi-list-volume")),
} as const;
