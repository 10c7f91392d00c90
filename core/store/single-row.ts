import type { RowChange } from "./change.ts";

/** A table that has at most one row, such as a group of settings. */
export class SingleRow<Row> {
  readonly #table: RowChange["table"];
  readonly #note: (change: RowChange) => void;
  #row: Row | undefined;

  constructor(table: RowChange["table"], note: (change: RowChange) => void) {
    this.#table = table;
    this.#note = note;
  }

  get row(): Row | undefined {
    return this.#row;
  }

  put(row: Row): void {
    this.#row = row;
    this.#note({ table: this.#table, id: "", namespace: "", kind: "upsert" });
  }
}
