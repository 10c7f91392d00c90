import type { HostVolume } from "#core/model";
import type { Store } from "./store.ts";

/** Returns the slots of the allocations that use a volume. One that is being stopped counts until its tasks have ended. */
export function volumeUsers({ allocations, nodes }: Store, { namespace, nodeId, name }: HostVolume): number[] {
  return allocations.ofNode(nodes.slotOf(nodeId)).filter((slot) => {
    const mayRun = allocations.isLiveAt(slot) || allocations.clientAt(slot) === "running";
    if (!mayRun || allocations.jobAt(slot).namespace !== namespace) return false;
    return allocations.usageAt(slot).volumes?.some((use) => !use.csi && use.name === name) === true;
  });
}
