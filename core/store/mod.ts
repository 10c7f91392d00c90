/**
 * The state of a region: tables, indexes, change sets and watches. Nodes and allocations are stored as columns of
 * numbers, with sums and counts that every write updates. Everything else is stored as immutable rows. Only `core/fsm`
 * may write.
 */
export {
  absenceEndMs,
  absenceRules,
  isExclusive,
  isNodeLost,
  isStillFailing,
  isStopping,
  longestStopNs,
  mayStillRun,
} from "./absence.ts";
export { type SharedMetric } from "./allocation-table.ts";
export { BASE_BYTES_MAX, RECORD_BYTES_MAX } from "./byte-store.ts";
export { type ChangeSet, type TableName } from "./change.ts";
export { freeze, type FrozenStore } from "./frozen-store.ts";
export type { JobCounts } from "./job-counts.ts";
export type { JobScalingPolicy } from "./job-indexes.ts";
export {
  ENDED_ALLOCATIONS_REASON,
  ENDED_BYTES_MAX,
  hasTooManyEndedAllocations,
  isHeldByEndedAllocations,
} from "./ended-work.ts";
export { jobBytes } from "./job-sizes.ts";
export { groupOf, type GroupVersion } from "./group-version.ts";
export {
  type NodeScores,
  PlacementBatch,
  placementOf,
  placementRows,
  type ScoreName,
  writePlacementRow,
} from "./placement-batch.ts";
export { dueLaunchMs } from "./due-launch.ts";
export { isLaunchEnding, wouldOverlap } from "./overlap.ts";
export { type HostPort, PortSet, type PortUse } from "./port-set.ts";
export { reservedPortLists } from "./reserved-ports.ts";
export type { QuotaAccount } from "./quota-account.ts";
export { addCharge, type Charge, QUOTA_AMOUNT_MAX } from "./quota-meters.ts";
export { variableSizeBytes, volumeSizeMib } from "./storage-sizes.ts";
export { detailsOf, jobOf, keepAllocation, readAllocation, readAllocationStub } from "./read-allocation.ts";
export { partsOfServiceId, readServices, serviceInstances } from "./read-services.ts";
export { meshCopyKey } from "./mesh-copies.ts";
export { servicesAt } from "./service-table.ts";
export { isBroken, nextAttemptAt, rescheduleEventsAt } from "./reschedule.ts";
export { rowKey, RowTable, versionKey } from "./row-table.ts";
export type { SequencedTable } from "./sequenced-table.ts";
export { jobShareOf } from "./timeline-table.ts";
export { Store } from "./store.ts";
export { groupUsage, portUseOf, type Usage, withCores, withDevices, withVolumes } from "./usage.ts";
export { type FreeShares, UsageChanges } from "./usage-changes.ts";
export { uuidWordsAt } from "./uuid-index.ts";
export { volumeUsers } from "./volume-users.ts";
export { watchedTable, type WatchKey, Watches, watchKey } from "./watch.ts";
export { diskSources, isDiskAwaited, isDiskMoving } from "./disks.ts";
export { isMigrating, transitionAt } from "./transition.ts";
export { DEFAULT_HOST_NETWORK, hostNetworkAddresses, type NodeAddresses } from "./node-addresses.ts";
export { noRestoration, type Restoration } from "./restoration.ts";
export { hasSameSpec } from "./spec.ts";
export { finishedWorkFinder, hasFinishedBeforeStop, isKnownAsSameWork } from "./finished-work.ts";
export { isBaselineAt } from "./baseline.ts";
export { csiClaimKey } from "./csi-tables.ts";
export { csiPluginSummary, csiVolumeStub, readCsiPlugin, readCsiVolume } from "./read-csi.ts";
export { isCanaryMissed, isOutOfReach, relapsesOf, worksFromMs } from "./working.ts";
export { lacksReplacement, stopReasons } from "./stop-reasons.ts";
