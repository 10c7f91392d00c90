import { distinctHosts } from "./feasibility.ts";
import type { FitContext } from "./fit.ts";

/** Whether the place of an allocation that the plan was going to stop is still free, by the rules of its own version. */
export function canStay(slot: number, { store: { allocations }, changes, collisions, jobNodes }: FitContext): boolean {
  const [node, usage] = [allocations.columns.node.get(slot), allocations.usageAt(slot)];
  const { job, group } = allocations.versionAt(slot);
  const distinct = distinctHosts(job, group);
  if (distinct && (distinct === "job" ? jobNodes : collisions).has(node)) return false;
  const isTaken =
    usage.ports.some((port) => changes.isPortTaken(node, port)) ||
    usage.cores?.some((core) => changes.isCoreTaken(node, core));
  return !isTaken && changes.lacks(node, usage) === undefined;
}
