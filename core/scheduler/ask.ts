import type { Node, TaskGroup } from "#core/model";
import { groupUsage, type Usage, type UsageChanges, withVolumes } from "#core/store";
import { assignCores, type CoreRequest, coreRequestsOf, withCoreShares } from "./cores.ts";

/** The resources that one allocation of a group needs. */
export interface Ask {
  readonly group: TaskGroup;
  /**
   * The resources apart from reserved cores. The CPU that those cores provide depends on the node; `usageOn` adds it.
   */
  readonly usage: Usage;
  readonly cores: readonly CoreRequest[];
}

export function askOf(namespace: string, group: TaskGroup, nameIndex?: number): Ask {
  return { group, usage: withVolumes(groupUsage(group), namespace, group, nameIndex), cores: coreRequestsOf(group) };
}

/** Returns the resources that the allocation would use on this node. */
export function usageOn({ usage, cores }: Ask, node: Node): Usage {
  return cores.length === 0 ? usage : withCoreShares(usage, cores, node);
}

/** Returns the first resource of which the node would have too little after `changes`. Ports are not checked. */
export function shortageOn(ask: Ask, node: Node, slot: number, changes: UsageChanges): string | undefined {
  if (ask.cores.length === 0) return changes.lacks(slot, ask.usage);
  return hasCores(ask, node, slot, changes) ? changes.lacks(slot, usageOn(ask, node)) : "cores";
}

function hasCores({ cores }: Ask, node: Node, slot: number, changes: UsageChanges): boolean {
  return assignCores(node, cores, (core) => changes.isCoreTaken(slot, core)) !== undefined;
}
