import { pick } from "#core/base";
import {
  type Allocation,
  isParameterized,
  type Job,
  JobListStub,
  type JobSummary,
  type Node,
  NodeListStub,
} from "#core/model";
import { jobOf, readAllocation, type Store } from "#core/store";
import { empty } from "#core/schema";

export function jobStub(job: Job, summary: JobSummary | undefined, withMeta: boolean): JobListStub {
  return {
    ...pick(
      job,
      "id",
      "parentId",
      "name",
      "namespace",
      "datacenters",
      "nodePool",
      "multiregion",
      "type",
      "priority",
      "stop",
      "status",
      "statusDescription",
      "createIndex",
      "modifyIndex",
      "jobModifyIndex",
      "submitTimeMs",
    ),
    periodic: job.periodic !== null,
    parameterizedJob: isParameterized(job),
    jobSummary: summary ?? null,
    meta: withMeta ? job.meta : null,
  };
}

/** Returns the allocation together with the version of the job that it runs. */
export function withJob(store: Store, slot: number): Allocation {
  return { ...readAllocation(store, slot).alloc, job: jobOf(store, slot) };
}

export function nodeStub(node: Node, options: { readonly resources: boolean; readonly os: boolean }): NodeListStub {
  const { attributes } = node;
  return empty(NodeListStub, {
    ...pick(
      node,
      "id",
      "datacenter",
      "name",
      "nodePool",
      "nodeClass",
      "schedulingEligibility",
      "status",
      "statusDescription",
      "hostVolumes",
      "lastDrain",
      "createIndex",
      "modifyIndex",
    ),
    drivers: withoutSchemas(node.drivers),
    address: node.httpAddr.replace(/:\d+$/, ""),
    version: attributes?.["nomad.version"] ?? "",
    drain: node.drainStrategy !== null,
    attributes: options.os ? { "os.name": attributes?.["os.name"] ?? "" } : null,
    nodeResources: options.resources ? node.nodeResources : null,
    reservedResources: options.resources ? node.reservedResources : null,
  });
}

/** The schemas of plugins would make up most of a list of nodes. */
function withoutSchemas(drivers: Node["drivers"]): Node["drivers"] {
  const entries = Object.entries(drivers ?? {});
  if (entries.every(([, { taskSchema }]) => taskSchema === "")) return drivers;
  return Object.fromEntries(entries.map(([name, info]) => [name, { ...info, taskSchema: "" }]));
}

export function namespaceAt(slot: number, { allocations }: Store): string {
  return allocations.jobAt(slot).namespace;
}

export function modifyIndexAt(slot: number, { allocations }: Store): number {
  return allocations.columns.modifyIndex.get(slot);
}
