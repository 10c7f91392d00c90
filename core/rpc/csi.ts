import { CsiClaim, CSISnapshot, CSIVolume, CSIVolumeExternalStub } from "#core/model";
import {
  bool,
  type DraftFields,
  type InferFields,
  int,
  list,
  map,
  ref,
  type Struct,
  struct,
  text,
  word,
} from "#core/schema";

const operations = [
  "create",
  "validate",
  "expand",
  "delete",
  "attach",
  "detach",
  "list",
  "create-snapshot",
  "delete-snapshot",
  "list-snapshots",
  // These two are for the node plugin. All others are for the controller.
  "unmount",
  "grow",
] as const;

const csiCallFields = {
  operation: word(1, operations),
  /** The volume, with its secrets. An operation that concerns no volume uses only the plugin's id and the secrets. */
  volume: ref(2, () => CSIVolume),
  claim: ref(3, () => CsiClaim),
  snapshot: ref(4, () => CSISnapshot),
  perPage: int(5),
  nextToken: text(6),
};
/** Asks a node to call one of its CSI plugins. The answer is a `CsiAnswer` as JSON. */
export interface CsiCall extends InferFields<typeof csiCallFields> {}
export const CsiCall: Struct<CsiCall, DraftFields<typeof csiCallFields>> = struct("CsiCall", csiCallFields);

const csiAnswerFields = {
  /** The volume with the values that the controller has chosen. */
  volume: ref(1, () => CSIVolume),
  growsOnNodes: bool(2),
  publishContext: map(3, text),
  snapshots: list(
    4,
    ref.of(() => CSISnapshot),
  ),
  volumes: list(
    5,
    ref.of(() => CSIVolumeExternalStub),
  ),
  nextToken: text(6),
};
export interface CsiAnswer extends InferFields<typeof csiAnswerFields> {}
export const CsiAnswer: Struct<CsiAnswer, DraftFields<typeof csiAnswerFields>> = struct("CsiAnswer", csiAnswerFields);
