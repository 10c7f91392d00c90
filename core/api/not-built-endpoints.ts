import type { Access } from "./access.ts";
import { type Endpoint, inNamespace, inRegion, type Method, READ, WRITE } from "./endpoint.ts";

const ANY_METHOD: readonly Method[] = [...READ, ...WRITE, "DELETE"];

function notBuilt(methods: readonly Method[], path: string, access: Access): Endpoint & { readonly kind: "local" } {
  return { methods, path, kind: "local", access, help: "is not built yet" };
}

/**
 * These endpoints of Nomad's API are not built yet, and say so to callers who may use them. A row that also accepts
 * writes names only the permission to read, so it must be split when it is built.
 */
export const notBuiltEndpoints = {
  "plugins.list": notBuilt(READ, "/v1/plugins", inRegion("plugin:list")),
  "csi.volume": notBuilt(ANY_METHOD, "/v1/volume/csi/:id+", inNamespace("csi-read-volume")),
  "csi.external": notBuilt(READ, "/v1/volumes/external", inNamespace("csi-list-volume")),
  "csi.snapshots": notBuilt(ANY_METHOD, "/v1/volumes/snapshot", inNamespace("csi-list-volume")),
  "metrics.read": notBuilt(READ, "/v1/metrics", { scope: "none" }),
  "agent.schedulers": notBuilt(READ, "/v1/agent/schedulers", inRegion("agent:read")),
  "agent.host": notBuilt(READ, "/v1/agent/host", inRegion("agent:read")),
  "agent.monitor": notBuilt(READ, "/v1/agent/monitor", inRegion("agent:read")),
  "agent.forceLeave": notBuilt(WRITE, "/v1/agent/force-leave", inRegion("agent:write")),
  "raft.configuration": notBuilt(READ, "/v1/operator/raft/configuration", { scope: "management" }),
  "autopilot.configuration": notBuilt(
    [...READ, ...WRITE],
    "/v1/operator/autopilot/configuration",
    inRegion("operator:read"),
  ),
  "autopilot.health": notBuilt(READ, "/v1/operator/autopilot/health", inRegion("operator:read")),
  "operator.snapshot": notBuilt([...READ, ...WRITE], "/v1/operator/snapshot", inRegion("operator:snapshot-save")),
} as const;
