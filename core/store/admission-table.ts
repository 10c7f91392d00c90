import type { AdmissionPolicy } from "#core/model";
import type { RowChange } from "./change.ts";
import { RowTable } from "./row-table.ts";

export class AdmissionTable {
  /** The rows are ordered by name. */
  readonly rows = new RowTable<AdmissionPolicy>();
  readonly #note: (change: RowChange) => void;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  put(policy: AdmissionPolicy): void {
    this.rows.set(policy.name, policy);
    this.#note({ table: "admission_policies", id: policy.name, namespace: "", kind: "upsert" });
  }

  delete(name: string): void {
    if (this.rows.delete(name)) this.#note({ table: "admission_policies", id: name, namespace: "", kind: "delete" });
  }
}
