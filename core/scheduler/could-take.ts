import { isSameVersion, isSystemJob, type Job, type TaskGroup } from "#core/model";
import { type Store, UsageChanges } from "#core/store";
import { askOf, shortageOn } from "./ask.ts";
import type { Search } from "./constraint.ts";
import { DeviceNeeds, freeAfter } from "./devices.ts";
import { distinctHosts } from "./feasibility.ts";
import { assignPorts } from "./ports.ts";
import { evictablePriority, mayEvict } from "./victims.ts";
import { VolumeNeeds } from "./volumes.ts";

/** Searching may take long, and a needless attempt does no harm, so every search is assumed to succeed. */
const hopeful: Search = { hasPattern: () => true, hasWords: () => true, hasVersion: () => true };

/**
 * Whether a node could take another allocation of the group now, if necessary by evicting less important allocations or
 * by replacing those of an earlier version of the job. Of the constraints on nodes, only `distinct_hosts` counts.
 */
export function couldTake(store: Store, job: Job, group: TaskGroup, node: number): boolean {
  const { allocations, nodes } = store;
  const row = nodes.at(node);
  if (!row || new VolumeNeeds(store, job, group).faultOn(row)) return false;
  const changes = new UsageChanges(nodes);
  const priorityMax = evictablePriority(store, job);
  const isSystem = isSystemJob(job);
  const distinct = isSystem ? "group" : distinctHosts(job, group);
  for (const slot of allocations.ofNode(node)) {
    if (!allocations.isLiveAt(slot)) continue;
    const { job: other, group: itsGroup } = allocations.versionAt(slot);
    const isOurs = other.namespace === job.namespace && other.id === job.id;
    if (isOurs && !isSameVersion(other, job)) {
      changes.free(node, allocations.usageAt(slot));
      continue;
    }
    if (isOurs && (distinct === "job" || (distinct === "group" && itsGroup.name === group.name))) return false;
    if (mayEvict(job, priorityMax, other)) changes.free(node, allocations.usageAt(slot));
  }
  if (shortageOn(askOf(job.namespace, group), row, node, changes)) return false;
  if (DeviceNeeds.of(group, hopeful)?.fits(row, freeAfter(changes, node)) === false) return false;
  return assignPorts(changes, node, group, 0).ok;
}
