import { ByteView, TEXT_FIELD_BYTES } from "./bytes.ts";

/** The term, the vote, and the index that this server must reach before it may vote again (see core/raft). */
export interface StoredHardState {
  /** The number of changes so far. If there are several copies, the one with the highest generation is current. */
  readonly generation: number;
  readonly term: number;
  readonly vote: string | undefined;
  readonly mustReach: number;
}

export const HARD_STATE_BYTES = 32 + TEXT_FIELD_BYTES;

/**
 * A value of `mustReach` that the log can never reach, so that the server never votes again. Recovery sets it when it
 * cannot tell how many entries were lost.
 */
export const MUST_REACH_NEVER = Number.MAX_SAFE_INTEGER;

export const initialHardState: StoredHardState = { generation: 0, term: 0, vote: undefined, mustReach: 0 };

export function writeHardState(view: ByteView, offset: number, state: StoredHardState): void {
  view.setU64(offset, state.generation);
  view.setU64(offset + 8, state.term);
  view.setU64(offset + 16, state.mustReach);
  view.setU64(offset + 24, state.vote === undefined ? 0 : 1);
  view.setText(offset + 32, state.vote ?? "");
}

export function readHardState(view: ByteView, offset: number): StoredHardState | undefined {
  const generation = view.u64(offset);
  const term = view.u64(offset + 8);
  const mustReach = view.u64(offset + 16);
  const vote = view.text(offset + 32);
  if (generation === undefined || term === undefined || mustReach === undefined || vote === undefined) return undefined;
  return { generation, term, mustReach, vote: view.u8(offset + 24) === 0 ? undefined : vote };
}

export function newerHardState(left: StoredHardState, right: StoredHardState | undefined): StoredHardState {
  return right !== undefined && right.generation > left.generation ? right : left;
}
