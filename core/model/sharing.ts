/** Declares how regions share their rules: policies, global tokens, namespaces and the like. */
import { bool, bytes, type InferFields, int, list, ref, type Struct, struct, text, word } from "#core/schema";
import { EncryptedItems } from "./variable.ts";

const authorityFields = {
  /** The name of the first authoritative region. Regions share their rules if they have the same origin. */
  origin: text(1),
  /** The epoch is 1 at first, and grows with each change of the authority. */
  epoch: int(2),
  region: text(3),
  /** The region that has handed the authority over. It is empty if the authority was founded or taken by force. */
  previous: text(4),
  /** A random id, which tells apart two authorities that arose with the same epoch. */
  id: text(5),
};
/** Names the region that may change the shared rules. */
export interface Authority extends InferFields<typeof authorityFields> {}
export const Authority: Struct<Authority> = struct("Authority", authorityFields);

const rulesCursorFields = { historyId: text(1), index: int(2) };
/**
 * A point in the history of the authority's rules. Each leader begins a history with a new id, so that an index which
 * is used again after a restore cannot be mistaken for the earlier one.
 */
export interface RulesCursor extends InferFields<typeof rulesCursorFields> {}
export const RulesCursor: Struct<RulesCursor> = struct("RulesCursor", rulesCursorFields);

/** A `holder` accepts writes. A `giver` has handed the authority over, and still serves its rules to the successor. */
export const sharingRoles = ["follower", "holder", "giver"] as const;

const sharingStateFields = {
  ownRegion: text(1),
  authority: ref(2, () => Authority),
  role: word(3, sharingRoles),
  /** Until this is set, the rules are the region's own, and replication must not discard them. */
  hasJoined: bool(4),
  /** The point up to which the region has copied the rules. */
  cursor: ref(5, () => RulesCursor, { nullable: true }),
  /** The starting points of the latest histories that this region has begun as the authority, oldest first. */
  histories: list(
    6,
    ref.of(() => RulesCursor),
  ),
  /** The keys of the rows that the authority lacks, and that stay only until this region no longer uses them. */
  leftovers: list(7, text),
};
export interface SharingState extends InferFields<typeof sharingStateFields> {}
export const SharingState: Struct<SharingState> = struct("SharingState", sharingStateFields);

const sharedRowFields = {
  key: text(1),
  /** The row in binary form, without the fields that differ between regions. It is empty if the row is deleted. */
  content: bytes(2),
  /** The secret of the row, encrypted with the keyring of the region that holds this object. */
  encrypted: ref(3, () => EncryptedItems, { nullable: true }),
};
export interface SharedRow extends InferFields<typeof sharedRowFields> {}
export const SharedRow: Struct<SharedRow> = struct("SharedRow", sharedRowFields);
