import { crc32c, utf8Encode } from "#core/base";
import {
  type AllocDeploymentStatus,
  AllocationDetails,
  type AllocationReport,
  type AllocNetworkStatus,
  type ClientStatus,
  type OfferedService,
  type TaskState,
} from "#core/model";
import { encodeBinary } from "#core/wire";

/** Carries the news about an allocation from its client to the servers. */
export interface AllocationNews {
  readonly id: string;
  readonly clientStatus: ClientStatus;
  readonly clientDescription: string;
  readonly taskStates: Readonly<Record<string, TaskState>> | null;
  readonly deploymentStatus: AllocDeploymentStatus | null;
  readonly networkStatus: AllocNetworkStatus | null;
  /** The services that the allocation offers. Absent or null if they have not changed. */
  readonly services?: readonly OfferedService[] | null;
}

/** The approximate size limit for the details that servers store about an allocation. */
const DETAILS_BYTES_MAX = 120 * 1024;
/** The size of a service in a report, without its strings. */
const SERVICE_BYTES = 16;

/**
 * Packs the news about an allocation into a report. The state machine reads only the status and the health. The rest
 * is in binary form, which it stores without reading.
 */
export function packReport(news: AllocationNews): AllocationReport {
  const { id, clientStatus, deploymentStatus, services = null } = news;
  return { id, clientStatus, isHealthy: deploymentStatus?.healthy ?? null, details: packDetails(news), services };
}

/**
 * Sums up a report, or what the servers have stored of one. By comparing the two, a node finds the reports that servers
 * have lost by going back to a snapshot, without repeating all of them whenever it reconnects. The mesh part of a
 * service is left out, because it changes only with the allocation, and the node then reports it anyway.
 */
export function reportChecksum({
  details,
  services,
  isHealthy,
}: Omit<AllocationReport, "id" | "clientStatus">): number {
  const offered = (services ?? []).map(({ key, name, tags, address, port, notReady }) =>
    [key, name, tags, address, port, notReady].join(),
  );
  return crc32c(utf8Encode([isHealthy, ...offered.sort()].join()), crc32c(details));
}

/** Estimates the size of the parts of a report whose length is not fixed. */
export function reportBytes({ details, services }: Pick<AllocationReport, "details" | "services">): number {
  let bytes = details.length;
  for (const { key, name, tags, address, mesh } of services ?? []) {
    bytes += SERVICE_BYTES + key.length + name.length + address.length + (tags ?? []).join().length;
    if (mesh) bytes += JSON.stringify(mesh).length;
  }
  return bytes;
}

/**
 * Encodes the details of an allocation. If they are too large, each task keeps only its newest event, or none at all.
 */
function packDetails({ clientDescription, taskStates, networkStatus }: AllocationNews): Uint8Array {
  const pack = (states: AllocationNews["taskStates"]): Uint8Array =>
    encodeBinary(AllocationDetails, { clientDescription, taskStates: states, networkStatus });
  const all = pack(taskStates);
  if (all.length <= DETAILS_BYTES_MAX || taskStates === null) return all;
  const withEvents = (count: number): Uint8Array =>
    pack(
      Object.fromEntries(
        Object.entries(taskStates).map(([name, state]) => [
          name,
          { ...state, events: count === 0 ? null : (state.events?.slice(-count) ?? null) },
        ]),
      ),
    );
  const latest = withEvents(1);
  return latest.length <= DETAILS_BYTES_MAX ? latest : withEvents(0);
}
