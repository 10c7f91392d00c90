import { err, ok, type Result } from "#core/base";
import { RulesCursor, type SharedRow } from "#core/model";
import { bool, type InferFields, ref, type Struct, struct, text } from "#core/schema";
import type { Store } from "#core/store";
import type { Journal } from "./journal.ts";
import { keysFrom, readShared, sharedTablesIndex } from "./kinds.ts";

const PAGE_ROWS_MAX = 1000;
/** A page ends with the row that exceeds this size. */
const PAGE_BYTES = 256 * 1024;

const pageFields = {
  /** The transfer contains all changes after this point. */
  since: ref(1, () => RulesCursor),
  /** While this is set, the pages list all rows. Rows that change meanwhile are sent afterwards, from the journal. */
  isScanning: bool(2),
  from: text(3),
};
/** The position of a page in a transfer. The authority keeps no state between the pages of a transfer. */
export interface Page extends InferFields<typeof pageFields> {}
export const Page: Struct<Page> = struct("RulesPage", pageFields);

interface PageContent {
  readonly rows: readonly SharedRow[];
  readonly next: Page | null;
  readonly isScan: boolean;
}

/** Returns the point in this region's history that its state has reached. */
export function headOf(store: Store): RulesCursor {
  return { historyId: store.sharing.row?.histories?.at(-1)?.historyId ?? "", index: sharedTablesIndex(store) };
}

/** Whether the changes in the journal are enough to bring a copy of the rules from the cursor up to date. */
export function isContinued(store: Store, journal: Journal, { historyId, index }: RulesCursor): boolean {
  const histories = store.sharing.row?.histories ?? [];
  const at = histories.findIndex((history) => history.historyId === historyId);
  return at >= 0 && index <= (histories[at + 1]?.index ?? store.lastIndex) && journal.covers(index);
}

/**
 * Reads a page of the changes since a cursor, or of all rows if the journal does not reach back to it. A row that
 * changes during the transfer is sent again, so all pages together describe the state at the time of the last one.
 */
export function readPage(
  store: Store,
  journal: Journal,
  cursor: RulesCursor | null,
  wanted: Page | null,
): Result<PageContent> {
  const isKnown = cursor !== null && isContinued(store, journal, cursor);
  const page = wanted ?? { since: isKnown ? cursor : headOf(store), isScanning: !isKnown, from: "" };
  if (!isContinued(store, journal, page.since))
    return err("conflict", "the rules have changed too much during their transfer", {
      hint: "the transfer starts again",
    });
  const { since, isScanning: isScan } = page;
  const rows: SharedRow[] = [];
  let [visited, bytes] = [0, 0];
  for (const { key, place } of isScan ? scan(store, page.from) : journal.after(since.index, page.from)) {
    if (visited++ === PAGE_ROWS_MAX || bytes > PAGE_BYTES) return ok({ rows, isScan, next: { ...page, from: place } });
    const row = readShared(store, key);
    if (!isScan || row.content.length > 0) rows.push(row);
    bytes += sizeOf(row);
  }
  return ok({ rows, isScan, next: isScan ? { since, isScanning: false, from: "" } : null });
}

function* scan(store: Store, from: string): Generator<{ readonly key: string; readonly place: string }> {
  for (const key of keysFrom(store, from)) yield { key, place: key };
}

function sizeOf({ key, content, encrypted }: SharedRow): number {
  return key.length + content.length + (encrypted?.data.length ?? 0);
}
