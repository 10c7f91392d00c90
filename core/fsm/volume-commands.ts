import { Evaluation, HostVolume } from "#core/model";
import { type DraftFields, type InferFields, list, ref, type Struct, struct, text } from "#core/schema";

const volumePutFields = {
  volume: ref(1, () => HostVolume),
  evaluations: list(
    2,
    ref.of(() => Evaluation),
  ),
};
export interface VolumePut extends InferFields<typeof volumePutFields> {}
const VolumePut: Struct<VolumePut, DraftFields<typeof volumePutFields>> = struct("VolumePut", volumePutFields);

const volumeKeyFields = { namespace: text(1), id: text(2) };
/** Names a volume or a claim. */
export interface VolumeKey extends InferFields<typeof volumeKeyFields> {}
const VolumeKey: Struct<VolumeKey, DraftFields<typeof volumeKeyFields>> = struct("VolumeKey", volumeKeyFields);

/**
 * Creating and deleting a volume take two entries each: one before the node is asked, and one with its answer. A leader
 * that finds only the first asks the node again.
 */
export const volumeCommandTypes = {
  volumeReserve: { number: 80, payload: VolumePut },
  volumeConfirm: { number: 81, payload: VolumePut },
  volumeRetire: { number: 82, payload: VolumeKey },
  volumeRemove: { number: 83, payload: VolumeKey },
  volumeClaimDelete: { number: 84, payload: VolumeKey },
  volumeGrow: { number: 85, payload: VolumePut },
} as const;
