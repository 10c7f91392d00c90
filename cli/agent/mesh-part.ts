import { ok, type Result } from "#core/base";
import { consulClusterOf } from "#core/model";
import type { ProxyRequest, ServeProxy } from "#client/alloc";
import { AdmissionQueue, Encoder } from "#integrations/envoy";
import { NativeMesh, type ServerAccess } from "#mesh/native";
import { SplitReporter, SplitSource } from "#mesh/progressive";
import type { MeshSource } from "#mesh/source";
import { WorkloadProxy } from "#mesh/workload";
import { consulMeshSource } from "./consul-mesh.ts";
import type { Machine } from "./machine.ts";

/** Connects the proxies of a client's allocations with the mesh. This file is loaded when the first proxy starts. */
export function openMesh(machine: Machine, servers: ServerAccess): ServeProxy {
  const native = new NativeMesh({ ...machine, ...servers });
  const arrivals = new AdmissionQueue(machine.timers);
  const ports = { ...machine, encoder: new Encoder(), arrivals, logger: machine.logger.child("mesh") };
  const reporter = new SplitReporter({ ...machine, ...servers });
  return (request) => {
    const isNative = request.service.provider === "nomad";
    const source = isNative ? ok(native.sourceFor(request.allocation.namespace)) : consulSourceOf(request, machine);
    if (!source.ok) return Promise.resolve(source);
    const { id: allocId, namespace } = request.allocation;
    const split = new SplitSource(source.value, {
      follow: (name, changed) =>
        native.feed.follow({ topic: "split", namespace: "", name, detail: "" }, namespace, changed),
      changed: (): void => reporter.changed(caller),
      timers: machine.timers,
    });
    const proxy = new WorkloadProxy(request, split, ports);
    const caller = { allocId, namespace, service: request.service.name, source: split, proxy };
    return Promise.resolve(ok(proxy));
  };
}

function consulSourceOf({ allocation, group, service, proxy }: ProxyRequest, machine: Machine): Result<MeshSource> {
  const cluster = machine.consul.cluster(consulClusterOf(group, undefined, service));
  if (!cluster.ok) return cluster;
  const workload = { allocId: allocation.id, task: "", service: proxy.service };
  return ok(consulMeshSource(cluster.value, { workload, namespace: group.consul?.namespace ?? "" }, machine.timers));
}
