import { toBase64 } from "#core/base";
import type { Job, QuotaAmounts, QuotaLimit, QuotaSpec, QuotaUsage, StoredQuota, TaskGroup } from "#core/model";
import { allowedBy, type Charge, measure, type Meter, meterName, metersOf } from "./quota-meters.ts";
import { MIB } from "./storage-sizes.ts";
import type { VariableTable } from "./variable-table.ts";
import type { VolumeTable } from "./volume-table.ts";

export interface StorageTables {
  readonly variables: VariableTable;
  readonly volumes: VolumeTable;
}

interface StorageUsage {
  readonly name: string;
  readonly used: number;
  readonly limit: number;
}

/** A quota with its usage in this region. The store replaces the account when the quota or its set of namespaces changes. */
export class QuotaAccount {
  readonly spec: QuotaSpec;
  readonly namespaces: ReadonlySet<string>;
  readonly meters: readonly Meter[];
  /** The sum of the charges of all live allocations. */
  readonly used: number[];
  /** The index of the last log entry that changed the limits or the usage. */
  modifyIndex = 0;
  readonly #limit: QuotaLimit | undefined;
  readonly #tables: StorageTables;
  readonly #charges = new WeakMap<TaskGroup, { readonly pool: string; readonly charge: Charge }>();

  constructor({ spec, region }: StoredQuota, namespaces: ReadonlySet<string>, tables: StorageTables) {
    this.spec = spec;
    this.namespaces = namespaces;
    this.#tables = tables;
    this.#limit = spec.limits?.find((limit) => limit.region === region);
    this.meters = this.#limit?.regionLimit ? metersOf(this.#limit.regionLimit) : [];
    this.used = this.meters.map(() => 0);
  }

  /** Returns what one allocation of the group uses. */
  chargeOf(job: Job, group: TaskGroup): Charge {
    const known = this.#charges.get(group);
    if (known?.pool === job.nodePool) return known.charge;
    const charge = this.meters.map((meter) => measure(meter, job, group));
    this.#charges.set(group, { pool: job.nodePool, charge });
    return charge;
  }

  variablesBytes(): StorageUsage {
    const used = this.#sum((namespace) => this.#tables.variables.sizesBytes.get(namespace));
    return { name: "variables", used, limit: allowedBy(this.#limit?.regionLimit?.storage?.variablesMb) * MIB };
  }

  /** Returns the limits that apply to a volume in this node pool. If `pool` is empty, the limits of all pools apply. */
  volumesMib(pool: string): StorageUsage[] {
    const region = this.#limit?.regionLimit;
    if (!region) return [];
    const pools = (region.nodePools ?? []).filter(({ nodePool }) => pool === "" || nodePool === pool);
    return [this.#volumesIn("", region), ...pools.map((limits) => this.#volumesIn(limits.nodePool, limits))];
  }

  /** Returns the usage in the form of the API, which has the same structure as the limits. */
  usage(): QuotaUsage {
    const known = { name: this.spec.name, createIndex: this.spec.createIndex, modifyIndex: this.modifyIndex };
    const limit = this.#limit;
    if (!limit?.regionLimit) return { ...known, used: {} };
    const nodePools =
      limit.regionLimit.nodePools?.map((pool) => ({ ...pool, ...this.#usedIn(pool.nodePool, pool) })) ?? null;
    const regionLimit = { ...this.#usedIn("", limit.regionLimit), nodePools };
    const variablesLimit = regionLimit.storage?.variablesMb ?? 0;
    return { ...known, used: { [toBase64(limit.hash)]: { ...limit, regionLimit, variablesLimit } } };
  }

  #usedIn(pool: string, limits: QuotaAmounts): QuotaAmounts {
    const used = (resource: string): number => {
      const wanted = meterName(resource, pool);
      return this.used[this.meters.findIndex(({ name }) => name === wanted)] ?? 0;
    };
    const variablesMb = pool === "" ? Math.ceil(this.variablesBytes().used / MIB) : 0;
    return {
      cpu: used("cpu"),
      cores: used("cores"),
      memoryMb: used("memory"),
      memoryMaxMb: used("memory_max"),
      secretsMb: used("secrets"),
      devices: limits.devices?.map((device) => ({ ...device, count: used(`device ${device.name}`) })) ?? null,
      storage: { variablesMb, hostVolumesMb: this.#volumesIn(pool, limits).used },
    };
  }

  #volumesIn(pool: string, { storage }: QuotaAmounts): StorageUsage {
    const used = this.#sum((namespace) => this.#tables.volumes.sizeMib(namespace, pool));
    return { name: meterName("host volumes", pool), used, limit: allowedBy(storage?.hostVolumesMb) };
  }

  #sum(amountOf: (namespace: string) => number): number {
    return [...this.namespaces].reduce((sum, namespace) => sum + amountOf(namespace), 0);
  }
}
