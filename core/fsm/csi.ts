import { err, ok, type Result, shortId } from "#core/base";
import { areRivalClaims, CsiClaim, Evaluation, hasEnded, isSilent, StoredCsiVolume } from "#core/model";
import { bool, type DraftFields, type InferFields, list, ref, type Struct, struct, text } from "#core/schema";
import { csiClaimKey, type Store } from "#core/store";
import { putEvaluations } from "./apply-evaluations.ts";
import type { Applying, Outcome } from "./outcome.ts";

const csiVolumePutFields = {
  /** Its `modifyIndex` must be that of the stored volume, or 0 for a new one. */
  volume: ref(1, () => StoredCsiVolume),
  evaluations: list(
    2,
    ref.of(() => Evaluation),
  ),
};
export interface CsiVolumePut extends InferFields<typeof csiVolumePutFields> {}
const CsiVolumePut: Struct<CsiVolumePut, DraftFields<typeof csiVolumePutFields>> = struct(
  "CsiVolumePut",
  csiVolumePutFields,
);

const csiVolumeRemoveFields = { namespace: text(1), id: text(2), isForced: bool(3) };
export interface CsiVolumeRemove extends InferFields<typeof csiVolumeRemoveFields> {}
const CsiVolumeRemove: Struct<CsiVolumeRemove, DraftFields<typeof csiVolumeRemoveFields>> = struct(
  "CsiVolumeRemove",
  csiVolumeRemoveFields,
);

/**
 * The intent to create, delete or attach a volume is in the log before the controller is called. A new leader therefore
 * finds everything that it may have to finish or undo.
 */
export const csiCommandTypes = {
  csiVolumePut: { number: 440, payload: CsiVolumePut },
  csiVolumeRemove: { number: 441, payload: CsiVolumeRemove },
  csiClaimPut: { number: 442, payload: CsiClaim },
  csiClaimRemove: { number: 443, payload: CsiClaim },
} as const;

export const csiRules = {
  csiVolumePut: putVolume,
  csiVolumeRemove: removeVolume,
  csiClaimPut: putClaim,
  csiClaimRemove({ store }: Applying, claim: CsiClaim): Result<Outcome> {
    store.csi.deleteClaim(claim);
    return ok({});
  },
};

export function unknownCsiVolume(id: string, message = `volume not found: ${id}`): Result<never> {
  return err("invalid", message, { hint: "`drover volume status -type csi -namespace '*'` lists all CSI volumes" });
}

/** Says who holds a claim, and what frees it. */
function claimHolderText({ allocations }: Store, { allocId, jobId, nodeId, problem }: CsiClaim): string {
  const slot = allocations.slotOf(allocId);
  const holder = `allocation ${shortId(allocId)} of job ${jobId} on node ${shortId(nodeId)}`;
  if (slot !== undefined && allocations.isLiveAt(slot)) return `${holder}; it is free after that allocation stops`;
  return `${holder}, which is releasing it${problem === "" ? "" : `: ${problem}`}`;
}

function putVolume(applying: Applying, { volume, evaluations }: CsiVolumePut): Result<Outcome> {
  const { store, index, timeMs } = applying;
  const { namespace, id, pluginId, externalId, encrypted } = volume;
  const known = store.csi.get(namespace, id);
  if ((known?.modifyIndex ?? 0) !== volume.modifyIndex || (known && known.pluginId !== pluginId))
    return err("conflict", `another request has changed volume ${id}`, { hint: "try again" });
  if (namespace !== "default" && !store.namespaces.get(namespace))
    return err("invalid", `namespace ${JSON.stringify(namespace)} does not exist`, {
      hint: "create it with `drover namespace apply`",
    });
  if (encrypted && !store.rootKeys.get(encrypted.keyId))
    return err("conflict", `root key ${encrypted.keyId} has been removed`, { hint: "try again" });
  // Claims could not keep writers apart if the same storage had two ids. It could also leak into another namespace.
  if (![undefined, known].includes(store.csi.withExternalId(pluginId, externalId)))
    return err("invalid", `the storage of volume ${id} is already registered as another volume`, {
      hint: "choose another name or external_id, or deregister the other volume",
    });
  const refusal = volume.operation === "delete" ? refuseClaimed(store, volume) : undefined;
  if (refusal) return refusal;
  const { createIndex, createTimeMs } = known ?? { createIndex: index, createTimeMs: timeMs };
  store.csi.put({ ...volume, createIndex, createTimeMs, modifyIndex: index, modifyTimeMs: timeMs });
  putEvaluations(applying, evaluations);
  return ok({});
}

function removeVolume({ store }: Applying, { namespace, id, isForced }: CsiVolumeRemove): Result<Outcome> {
  const volume = store.csi.get(namespace, id);
  if (!volume) return unknownCsiVolume(id);
  const refusal = refuseClaimed(store, volume, (claim) => !isForced || mayHaveTasks(store, claim));
  if (refusal) return refusal;
  store.csi.delete(volume);
  return ok({});
}

function refuseClaimed(
  store: Store,
  { namespace, id }: StoredCsiVolume,
  counts: (claim: CsiClaim) => boolean = () => true,
): Result<never> | undefined {
  const claim = store.csi.claimsOn(namespace, id).find(counts);
  return claim && err("invalid", `volume in use: ${id}`, { hint: `it is claimed by ${claimHolderText(store, claim)}` });
}

/** Grants a claim unless a rival one exists, or updates a claim that was granted before. */
function putClaim({ store }: Applying, claim: CsiClaim): Result<Outcome> {
  const { namespace, volumeId, allocId } = claim;
  if (!store.csi.claims.get(csiClaimKey(claim))) {
    if (store.csi.get(namespace, volumeId)?.operation !== "") return unknownCsiVolume(volumeId);
    if (!isLive(store, allocId)) return err("invalid", `allocation ${shortId(allocId)} is no longer supposed to run`);
    const refusal = refuseRivalledClaim(store, claim);
    if (refusal) return refusal;
  }
  store.csi.putClaim(claim);
  return ok({});
}

export function refuseRivalledClaim(store: Store, claim: CsiClaim): Result<never> | undefined {
  const rival = store.csi
    .claimsOn(claim.namespace, claim.volumeId)
    .find((other) => other.allocId !== claim.allocId && areRivalClaims(claim, other));
  return rival && err("conflict", `it is claimed by ${claimHolderText(store, rival)}`);
}

function isLive({ allocations }: Store, allocId: string): boolean {
  const slot = allocations.slotOf(allocId);
  return slot !== undefined && allocations.isLiveAt(slot);
}

/** Whether the allocation of a claim is supposed to run, or is still stopping on a node that will report its end. */
function mayHaveTasks({ allocations, nodes }: Store, { allocId, nodeId }: CsiClaim): boolean {
  const slot = allocations.slotOf(allocId);
  if (slot === undefined) return false;
  const isLost = isSilent(nodes.get(nodeId)?.status ?? "down");
  return allocations.isLiveAt(slot) || (!isLost && !hasEnded(allocations.clientAt(slot)));
}
