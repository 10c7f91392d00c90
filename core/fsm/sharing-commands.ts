import { Authority, RulesCursor, SharedRow, sharingRoles } from "#core/model";
import { bool, type InferFields, int, list, ref, struct, text, word } from "#core/schema";

const authorityChangeFields = {
  authority: ref(1, () => Authority),
  role: word(2, sharingRoles),
  ownRegion: text(3),
  /** Set if an operator has agreed that the authority's rules replace the region's own. */
  joins: bool(4),
};
export interface AuthorityChange extends InferFields<typeof authorityChangeFields> {}

const rulesCopyFields = {
  /** The id of the authority that has sent the rows. The entry is refused if the region follows another one by now. */
  authorityId: text(1),
  rows: list(
    2,
    ref.of(() => SharedRow),
  ),
  /**
   * The number of rows that earlier entries of this transfer have staged. The value 0 starts a new transfer, and
   * discards the rows of an interrupted one.
   */
  stagedBefore: int(3),
  /** Whether the rows are only staged. The first entry without this flag applies all staged rows at once. */
  isStaged: bool(4),
  /** Only the last entry of a transfer has a cursor. */
  cursor: ref(5, () => RulesCursor, { nullable: true }),
  isBootstrapped: bool(6),
};
export interface RulesCopy extends InferFields<typeof rulesCopyFields> {}

const secretsCopyFields = {
  rows: list(
    1,
    ref.of(() => SharedRow),
  ),
};
/** Adds the secrets to rows that were copied without them. */
export interface SecretsCopy extends InferFields<typeof secretsCopyFields> {}

export const sharingCommandTypes = {
  authorityChange: { number: 310, payload: struct("AuthorityChange", authorityChangeFields) },
  rulesCopy: { number: 311, payload: struct("RulesCopy", rulesCopyFields) },
  historyBegin: { number: 312, payload: RulesCursor },
  leftoversDrop: { number: 313, payload: struct("LeftoversDrop", {}) },
  secretsCopy: { number: 420, payload: struct("SecretsCopy", secretsCopyFields) },
} as const;
