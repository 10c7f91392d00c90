import { isDeclaredService, type OfferingFacts } from "#core/discovery";
import type { AllocationReport, Job, OfferedService } from "#core/model";
import { groupOf, servicesAt, type Store } from "#core/store";
import { withinSizeLimits } from "./reports.ts";

/**
 * Drops reports about the allocations of other nodes, and services that an allocation does not declare. Otherwise, any
 * node could receive the traffic of other jobs, and write into their templates. Returns `reports` itself if all is well.
 */
export function credibleReports(
  store: Store,
  nodeId: string,
  reports: readonly AllocationReport[],
): readonly AllocationReport[] {
  const credible = reports.map((report) => credibleReport(store, nodeId, report));
  return credible.every((each, at) => each === reports[at]) ? reports : credible.filter((each) => each !== undefined);
}

function credibleReport(store: Store, nodeId: string, report: AllocationReport): AllocationReport | undefined {
  const { allocations, nodes } = store;
  const slot = allocations.slotOf(report.id);
  if (slot !== undefined && nodes.idAt(allocations.columns.node.get(slot)) !== nodeId) return undefined;
  if (!report.services?.length) return report;
  const { services } = withinSizeLimits(report);
  if (slot === undefined || services === null) return { ...report, services: null };
  const { job, group } = allocations.versionAt(slot);
  const facts = factsOf(store, slot, nodeId);
  if (services.every((service) => isDeclaredService(job, group, service, facts))) return report;
  return { ...report, services: declaredSincePlacement(store, slot, services, facts) };
}

function factsOf({ allocations, deployments }: Store, slot: number, nodeId: string): OfferingFacts {
  const { columns } = allocations;
  const isOwnDeployment = (id: string): boolean => {
    if (id === allocations.deployments.at(columns.deployment.get(slot))) return true;
    const [job, deployment] = [allocations.jobAt(slot), deployments.get(id)];
    return deployment?.namespace === job.namespace && deployment.jobId === job.id;
  };
  return { allocId: allocations.idAt(slot), nameIndex: columns.nameIndex.get(slot), nodeId, isOwnDeployment };
}

/**
 * Keeps the services of a node that has not yet heard of an update in place. Its version of the job may no longer be
 * stored, so an instance that matches no version stays as it was registered.
 */
function declaredSincePlacement(
  store: Store,
  slot: number,
  services: readonly OfferedService[],
  facts: OfferingFacts,
): OfferedService[] {
  const versions = versionsSincePlacement(store, slot).flatMap((job) => {
    const group = groupOf(job, store.allocations.groupAt(slot));
    return group ? { job, group } : [];
  });
  const registered = new Map(servicesAt(store.allocations, slot).map((service) => [service.key, service]));
  return services.flatMap((service) => {
    if (versions.some(({ job, group }) => isDeclaredService(job, group, service, facts))) return service;
    const known = registered.get(service.key);
    // Each is kept only once, or a small report could grow beyond the size of a log entry.
    registered.delete(service.key);
    return known ? { ...known, notReady: service.notReady } : [];
  });
}

function versionsSincePlacement(store: Store, slot: number): Job[] {
  const job = store.allocations.jobAt(slot);
  const placedIndex = store.allocations.columns.createIndex.get(slot);
  const earlier = store.versionsOf(job.namespace, job.id).filter((each) => each.jobModifyIndex < job.jobModifyIndex);
  const versions = [job, ...earlier];
  const first = versions.findIndex(({ jobModifyIndex }) => jobModifyIndex < placedIndex);
  return first < 0 ? versions : versions.slice(0, first + 1);
}
