/** Compares what a job asks for with what runs. */
import { isDeepStrictEqual } from "node:util";
import { areEnough, isApart, isOpen, isWanted, suits } from "./model-fit.ts";
import {
  isOfGroup,
  isRunning,
  isSystem,
  type ModelAlloc,
  type ModelJob,
  type ModelNode,
  type Region,
  type Work,
} from "./region.ts";

export interface Needs extends Work {
  readonly stop: ModelAlloc[];
  readonly inPlace: ModelAlloc[];
  /** The allocations of older versions that are stopped if their replacements can be placed. */
  readonly replace: ModelAlloc[];
  /** The allocations to place, including replacements. For a system job, `node` is the node that lacks one. */
  readonly missing: { readonly nameIndex: number; readonly node?: ModelNode }[];
}

export function needsOf(region: Region, job: ModelJob): Needs[] {
  const staying: ModelAlloc[] = [];
  return (job.isStopped ? [] : job.groups).map((group) => {
    const needs: Needs = { job, group, stop: [], inPlace: [], replace: [], missing: [] };
    const allocs = region.allocs.filter((alloc) => isOfGroup(alloc, needs));
    if (isSystem(job)) oneOnEachNode(needs, allocs, region.nodes);
    else byCount(needs, allocs, staying);
    return needs;
  });
}

/**
 * Fills in `needs` for a group of a service or batch job. `staying` collects the running allocations of all groups that
 * continue under the new version.
 */
function byCount(needs: Needs, allocs: readonly ModelAlloc[], staying: ModelAlloc[]): void {
  const { job, group } = needs;
  const leaves = (alloc: ModelAlloc): boolean =>
    isLost(alloc) || (alloc.status === "failed" && alloc.group.reschedules);
  // A new version repeats the work that earlier versions have completed, unless it changes only counts. The model never
  // creates such a version, so a completed allocation of an earlier version never counts as done.
  const isPast = (alloc: ModelAlloc): boolean => alloc.status === "complete" && alloc.job !== job;
  const remaining = allocs
    .filter((alloc) => !leaves(alloc) && !isPast(alloc))
    .sort((one, other) => one.nameIndex - other.nameIndex);
  const wanted = remaining.filter(({ nameIndex }) => nameIndex < group.count).slice(0, group.count);
  const surplus = remaining.filter((alloc) => !wanted.includes(alloc));
  // Surplus allocations of a batch job are not stopped if they have ended, because they record the work that is done.
  needs.stop.push(...allocs.filter(leaves), ...surplus.filter((alloc) => job.type === "service" || isRunning(alloc)));
  for (let nameIndex = 0; wanted.length + needs.missing.length < group.count; nameIndex++)
    if (!wanted.some((alloc) => alloc.nameIndex === nameIndex)) needs.missing.push({ nameIndex });
  staying.push(...wanted.filter((alloc) => alloc.job === job && isRunning(alloc)));
  for (const alloc of wanted.filter((each) => each.job !== job)) {
    if (canContinue(alloc, needs) && isApart(needs, alloc.node, staying)) {
      needs.inPlace.push(alloc);
      staying.push(alloc);
    } else {
      needs.replace.push(alloc);
      needs.missing.push({ nameIndex: alloc.nameIndex });
    }
  }
}

function oneOnEachNode(needs: Needs, allocs: readonly ModelAlloc[], nodes: readonly ModelNode[]): void {
  const { job } = needs;
  // A failed allocation is stopped while its node accepts no allocations. The node then lacks one, and gets another
  // attempt when it accepts allocations again.
  const isOver = (alloc: ModelAlloc): boolean =>
    isLost(alloc) || (job.type === "system" && alloc.status === "failed" && !isOpen(job, alloc.node));
  needs.stop.push(...allocs.filter(isOver));
  const present = allocs.filter((alloc) => !isOver(alloc) && (alloc.status !== "complete" || alloc.job === job));
  for (const node of nodes)
    if (isOpen(job, node) && suits(needs, node) && !present.some((alloc) => alloc.node === node))
      needs.missing.push({ nameIndex: 0, node });
  // A new version that can run nowhere waits, and the old version keeps running.
  const isUnsuited = (alloc: ModelAlloc): boolean => !canContinue(alloc, needs) && !suits(needs, alloc.node);
  const isStranded = needs.missing.length === 0 && present.every((alloc) => alloc.job !== job && isUnsuited(alloc));
  for (const alloc of present.filter((each) => each.job !== job)) {
    if (canContinue(alloc, needs)) needs.inPlace.push(alloc);
    else if (isUnsuited(alloc) && !isStranded) {
      if (!awaitsRepair(alloc, needs)) needs.stop.push(alloc);
    } else if (isOpen(job, alloc.node) || isStranded) {
      needs.replace.push(alloc);
      needs.missing.push({ nameIndex: 0, node: alloc.node });
    }
  }
}

function isLost(alloc: ModelAlloc): boolean {
  return isRunning(alloc) && !alloc.node.isUp;
}

function canContinue(alloc: ModelAlloc, work: Work): boolean {
  return isRunning(alloc) && isDeepStrictEqual(alloc.group.task, work.group.task) && isWanted(work, alloc.node);
}

/** Whether the node lacks only what the allocation already uses. The allocation then stays until that is back. */
function awaitsRepair(alloc: ModelAlloc, work: Work): boolean {
  const [old, next] = [alloc.group.task, work.group.task];
  const needsSameGpus = old.gpus === next.gpus && old.gpuMemoryGib === next.gpuMemoryGib;
  return isRunning(alloc) && isWanted(work, alloc.node) && (needsSameGpus || areEnough(alloc.node.gpus, next));
}
