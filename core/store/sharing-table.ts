import { assert } from "#core/base";
import type { SharedRow, SharingState } from "#core/model";
import type { RowChange } from "./change.ts";
import { RowTable } from "./row-table.ts";

/** This region's role and progress in sharing rules with other regions. There is no row until the sharing begins. */
export class SharingTable {
  /** The received rows that must take effect together, but do not fit in one log entry. */
  staged = new RowTable<SharedRow>();
  readonly #note: (change: RowChange) => void;
  #row: SharingState | undefined;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  get row(): SharingState | undefined {
    return this.#row;
  }

  put(row: SharingState | undefined): void {
    this.#row = row;
    this.#note({ table: "shared_rules", id: "", namespace: "", kind: row ? "upsert" : "delete" });
  }

  update(change: Partial<SharingState>): void {
    assert(this.#row !== undefined, "the region shares its rules");
    this.put({ ...this.#row, ...change });
  }
}
