import { csiVolumeRequests, hostVolumeRequests, type Job, type TaskGroup, volumeUse } from "#core/model";
import type { Store } from "#core/store";
import type { PlaceBatch } from "./batches.ts";
import { VolumeNeeds } from "./volumes.ts";

/**
 * Splits a batch so that the instances in each part need the same volumes. If an instance has a volume of its own, only
 * the nodes with that volume are its candidates. Without this filter, the cost of scheduling a job would be the number
 * of its instances times the number of nodes.
 */
export function* splitByVolumes(
  store: Store,
  job: Job,
  batch: PlaceBatch,
  candidates: readonly number[],
): Generator<readonly [PlaceBatch, readonly number[]]> {
  const requests = hostVolumeRequests(batch.group);
  const hasOwnCsi = csiVolumeRequests(batch.group).some(({ perAlloc }) => perAlloc);
  if (!hasOwnCsi && !requests.some(({ perAlloc, sticky }) => perAlloc || sticky)) return yield [batch, candidates];
  const nodesOf = instanceNodes(store, job, batch.group, candidates);
  const instances = batch.places.map((place) => ({
    place,
    nodes: nodesOf(place.nameIndex) ?? (hasOwnCsi ? candidates : undefined),
  }));
  for (const { place, nodes } of instances) if (nodes?.length) yield [{ ...batch, places: [place] }, nodes];
  const unbound = instances.filter(({ nodes }) => nodes === undefined).map(({ place }) => place);
  if (unbound.length > 0) yield [{ ...batch, places: unbound }, candidates];
  // Only the first failure of a group is explained to the user, so only that one needs to count the refused nodes.
  for (const [at, { place }] of instances.filter(({ nodes }) => nodes?.length === 0).entries())
    yield [{ ...batch, places: [place] }, at === 0 ? candidates : []];
}

/**
 * Returns a function that lists the candidates to which an instance's volumes limit it. That function returns undefined
 * if the instance can use any candidate.
 */
function instanceNodes(
  store: Store,
  job: Job,
  group: TaskGroup,
  candidates: readonly number[],
): (nameIndex: number) => readonly number[] | undefined {
  const own = hostVolumeRequests(group).find(({ perAlloc }) => perAlloc);
  if (own) {
    const byName = nodesByVolume(store, `${own.source}[`, candidates);
    return (nameIndex) => byName.get(volumeUse(own, nameIndex).name) ?? [];
  }
  const open = new Set(candidates);
  return (nameIndex) => {
    const { claimedNodeId } = new VolumeNeeds(store, job, group, nameIndex);
    if (claimedNodeId === undefined) return undefined;
    const slot = store.nodes.slotOf(claimedNodeId);
    return slot !== undefined && open.has(slot) ? [slot] : [];
  };
}

function nodesByVolume({ nodes }: Store, prefix: string, candidates: readonly number[]): Map<string, number[]> {
  const byName = new Map<string, number[]>();
  for (const slot of candidates) {
    for (const name of Object.keys(nodes.at(slot)?.hostVolumes ?? {})) {
      const known = byName.get(name);
      if (known) known.push(slot);
      else if (name.startsWith(prefix)) byName.set(name, [slot]);
    }
  }
  return byName;
}
