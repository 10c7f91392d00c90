import { distinctHosts } from "./feasibility.ts";
import type { Fit, FitContext } from "./fit.ts";

/**
 * Whether an allocation that the plan was going to stop can keep running after all. Its resources must still be free,
 * and the `distinct` constraints of its own job version must still allow it.
 */
export function canStay(slot: number, fit: Fit, { store, changes, collisions, jobNodes }: FitContext): boolean {
  const { allocations, nodes } = store;
  const [node, usage] = [allocations.columns.node.get(slot), allocations.usageAt(slot)];
  const [version, row] = [allocations.versionAt(slot), nodes.at(node)];
  const distinct = distinctHosts(version.job, version.group);
  if (distinct && (distinct === "job" ? jobNodes : collisions).has(node)) return false;
  if (row && !fit.earlierProperties.allows(version, row)) return false;
  const isTaken =
    usage.ports.some((port) => changes.isPortClaimed(node, port)) ||
    usage.cores?.some((core) => changes.isCoreTaken(node, core)) ||
    usage.devices?.some((instance) => changes.isDeviceTaken(node, instance));
  return !isTaken && changes.lacks(node, usage) === undefined;
}
