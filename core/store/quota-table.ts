import type { Namespace, StoredQuota } from "#core/model";
import type { AllocationTable } from "./allocation-table.ts";
import type { RowChange } from "./change.ts";
import type { GroupVersion } from "./group-version.ts";
import { QuotaAccount, type StorageTables } from "./quota-account.ts";
import { addCharge } from "./quota-meters.ts";
import { RowTable } from "./row-table.ts";

interface Tables extends StorageTables {
  readonly allocations: AllocationTable;
  readonly namespaces: RowTable<Namespace>;
  readonly lastIndex: number;
}

/** The quotas of a region. Their usage is a running sum, which snapshots do not contain and a restore computes again. */
export class QuotaTable {
  readonly rows = new RowTable<StoredQuota>();
  readonly #byName = new Map<string, QuotaAccount>();
  readonly #byNamespace = new Map<string, QuotaAccount>();
  readonly #tables: Tables;
  readonly #note: (change: RowChange) => void;

  constructor(tables: Tables, note: (change: RowChange) => void) {
    this.#tables = tables;
    this.#note = note;
  }

  named(name: string): QuotaAccount | undefined {
    return this.#byName.get(name);
  }

  of(namespace: string): QuotaAccount | undefined {
    return this.#byNamespace.size === 0 ? undefined : this.#byNamespace.get(namespace);
  }

  put(quota: StoredQuota): void {
    const { name } = quota.spec;
    this.rows.set(name, quota);
    this.#note({ table: "quota_spec", id: name, namespace: "", kind: "upsert" });
    this.#recount(name);
  }

  /** The caller must have checked that no namespace uses the quota. */
  delete(name: string): void {
    this.rows.delete(name);
    this.#byName.delete(name);
    this.#note({ table: "quota_spec", id: name, namespace: "", kind: "delete" });
    this.#note({ table: "quota_usage", id: name, namespace: "", kind: "delete" });
  }

  countAllocation(version: GroupVersion, sign: 1 | -1): void {
    version.liveAllocations += sign;
    const account = this.of(version.job.namespace);
    if (!account) return;
    addCharge(account.used, account.chargeOf(version.job, version.group), sign);
    this.#touch(account);
  }

  /** Updates the accounts after a row of another table has changed. */
  follow({ table, id, namespace }: RowChange): void {
    if (table === "namespaces") this.#attach(id);
    else if (table === "variables" || table === "host_volumes") this.#touch(this.of(namespace));
  }

  #attach(namespace: string): void {
    const [before, after] = [this.of(namespace)?.spec.name ?? "", this.#tables.namespaces.get(namespace)?.quota ?? ""];
    if (before === after) return;
    this.#byNamespace.delete(namespace);
    this.#recount(before);
    this.#recount(after);
  }

  #recount(name: string): void {
    const row = this.rows.get(name);
    if (!row) return;
    const members = [...this.#tables.namespaces.values()].filter(({ quota }) => quota === name);
    const account = new QuotaAccount(row, new Set(members.map((member) => member.name)), this.#tables);
    for (const { job, group, liveAllocations } of this.#tables.allocations.versions.values())
      if (liveAllocations > 0 && account.namespaces.has(job.namespace))
        addCharge(account.used, account.chargeOf(job, group), liveAllocations);
    this.#byName.set(name, account);
    for (const namespace of account.namespaces) this.#byNamespace.set(namespace, account);
    this.#touch(account);
  }

  #touch(account: QuotaAccount | undefined): void {
    if (!account || account.modifyIndex === this.#tables.lastIndex) return;
    account.modifyIndex = this.#tables.lastIndex;
    this.#note({ table: "quota_usage", id: account.spec.name, namespace: "", kind: "upsert" });
  }
}
