import { assert } from "#core/base";
import {
  type ClientStatus,
  clientStatuses,
  codeOf,
  type DesiredStatus,
  desiredStatuses,
  type Job,
  type TaskGroup,
} from "#core/model";
import { ByteStore } from "./byte-store.ts";
import { CHUNK_ROWS, Column } from "./column.ts";
import { CreationOrder } from "./creation-order.ts";
import { type GroupVersion, groupVersion } from "./group-version.ts";
import { isLive, JobCounts } from "./job-counts.ts";
import { JobSizes } from "./job-sizes.ts";
import { Links } from "./links.ts";
import { NumberPool } from "./number-pool.ts";
import { hostPorts, type Usage, withCores, withDevices, withVolumes } from "./usage.ts";
import { placementOf } from "./placement-batch.ts";
import { rowKey } from "./row-table.ts";
import { SharedValues } from "./shared-values.ts";
import { Sums } from "./storage-sizes.ts";
import { UuidIndex, type UuidWords } from "./uuid-index.ts";

/**
 * The data that the placements of a batch share: the encoded metric, which says why nodes were chosen, and the ids of
 * the nodes that were considered.
 */
export interface SharedMetric {
  readonly metric: Uint8Array;
  readonly nodes: Uint8Array;
}

/** The health of an allocation, on which its deployment relies. */
export type Health = "undecided" | "healthy" | "unhealthy";
export const healths = ["undecided", "healthy", "unhealthy"] as const satisfies readonly Health[];

/** The data of a new row. The numbers refer to shared values; the row counts as one use of each. */
export interface NewAllocation {
  readonly id: UuidWords;
  readonly nameIndex: number;
  readonly node: number;
  readonly version: number;
  readonly evaluation: number;
  readonly deployment: number;
  readonly metric: number;
  /** The data that belongs only to this allocation, as in `PlacementRow`. */
  readonly own: Uint8Array;
  readonly timeMs: number;
}

/**
 * The columns of the allocations. A slot is the number of a row. A column that refers to a shared value contains the
 * number under which `AllocationTable` keeps that value. A slot whose `createIndex` is 0 is free.
 */
export interface AllocationColumns {
  readonly version: Column;
  readonly node: Column;
  readonly nameIndex: Column;
  readonly evaluation: Column;
  readonly deployment: Column;
  readonly metric: Column;
  readonly desired: Column;
  readonly client: Column;
  readonly health: Column;
  /** 1 if another allocation has replaced this one. */
  readonly isReplaced: Column;
  readonly createIndex: Column;
  readonly modifyIndex: Column;
  readonly allocModifyIndex: Column;
  readonly createTimeMs: Column;
  readonly modifyTimeMs: Column;
  /** This column and the next three contain addresses in `bytes`, where the variable-length parts are stored. */
  readonly own: Column;
  readonly control: Column;
  readonly details: Column;
  readonly services: Column;
}

/** Rows from a snapshot, by column. The shared values and the records that they refer to are already stored. */
export interface RestoredRows {
  readonly count: number;
  /** Four words for each row. */
  readonly idWords: Int32Array;
  readonly columns: ReadonlyMap<keyof AllocationColumns, Float64Array>;
}

/**
 * A restore adds this many rows at once to the order of ids, and to the order of creation. Larger batches are faster,
 * but block the event loop for longer. The order of creation needs a search for each row if slots have been reused.
 */
const ID_BATCH_ROWS = 131_072;
const CREATION_BATCH_ROWS = 16_384;
/** Neighbouring rows mostly agree in these columns, and a restore then counts them together. */
const ALIKE_COLUMNS = ["metric", "version", "evaluation", "deployment", "desired", "client"] as const;
/** The memory of a row in the columns and indexes. */
const ROW_BYTES = 200;

/**
 * The allocations, stored as columns of numbers. Code that makes decisions reads these columns by slot. A whole
 * `Allocation` object is created only to answer an API request (`readAllocation`). Only `Store` may write here, because
 * it also updates each node's total resource usage.
 */
export class AllocationTable {
  readonly columns: AllocationColumns = makeColumns();
  readonly ids = new UuidIndex();
  readonly created: CreationOrder = new CreationOrder(
    this.columns.createIndex,
    this.ids,
    (slot) => this.jobAt(slot).namespace,
  );
  readonly bytes = new ByteStore();
  readonly versions = new SharedValues<GroupVersion>();
  readonly jobs = new SharedValues<JobCounts>();
  readonly jobSizes = new JobSizes();
  /** The estimated memory of the allocations that are no longer live, by namespace. */
  readonly endedBytes = new Sums();
  readonly evaluations = new SharedValues<string>();
  readonly deployments = new SharedValues<string>();
  readonly metrics = new SharedValues<SharedMetric>();
  readonly #slots = new NumberPool();
  /** The number of slots for which all columns have room. */
  #reserved = 0;
  /** The number of restored rows at the end of the table that are not yet in `created`. */
  #unordered = 0;
  readonly #byJob = new Links();
  readonly #byNode = new Links();
  readonly #byEvaluation = new Links();

  get size(): number {
    return this.ids.size;
  }

  /** All slots in use are below this number. Some slots below it may be free. */
  get slotEnd(): number {
    return this.#slots.end;
  }

  slotOf(id: string): number | undefined {
    return this.ids.find(id);
  }

  idAt(slot: number): string {
    return this.ids.idAt(slot);
  }

  /**
   * Whether a row is still at its slot. Code that yields to the event loop must check this, because rows may have been
   * removed in the meantime.
   */
  isUsedAt(slot: number): boolean {
    return this.columns.createIndex.get(slot) !== 0;
  }

  versionAt(slot: number): GroupVersion {
    return this.versions.at(this.columns.version.get(slot));
  }

  jobAt(slot: number): Job {
    return this.versionAt(slot).job;
  }

  groupAt(slot: number): string {
    return this.versionAt(slot).group.name;
  }

  evaluationAt(slot: number): string {
    return this.evaluations.at(this.columns.evaluation.get(slot));
  }

  clientAt(slot: number): ClientStatus {
    return clientStatuses[this.columns.client.get(slot)] as ClientStatus;
  }

  desiredAt(slot: number): DesiredStatus {
    return desiredStatuses[this.columns.desired.get(slot)] as DesiredStatus;
  }

  healthAt(slot: number): Health {
    return healths[this.columns.health.get(slot)] as Health;
  }

  /** Whether the allocation uses resources of its node, because it runs or should run. */
  isLiveAt(slot: number): boolean {
    return isLive(this.columns.desired.get(slot), this.columns.client.get(slot));
  }

  /** Returns the resources that an allocation uses on its node while it is live. */
  usageAt(slot: number): Usage {
    const { usage: shared, job, group, hasPorts, hasCores, hasDevices, hasVolumes } = this.versionAt(slot);
    const usage = hasVolumes ? withVolumes(shared, job.namespace, group, this.columns.nameIndex.get(slot)) : shared;
    if (!hasPorts && !hasCores && !hasDevices) return usage;
    const placement = placementOf(this.bytes.get(this.columns.own.get(slot)));
    const withPorts = { ...usage, ports: hostPorts(group, placement?.ports ?? null) };
    return withDevices(withCores(withPorts, placement?.taskCores ?? null), placement?.taskDevices ?? null);
  }

  /** Returns the slots of a job's allocations, oldest first. */
  ofJob(namespace: string, jobId: string): number[] {
    return this.#linked(this.#byJob, this.jobs.find(rowKey(namespace, jobId)));
  }

  /**
   * Returns the slots of the allocations on a node. `node` is the slot of the node itself, or undefined if it does not
   * exist.
   */
  ofNode(node: number | undefined): number[] {
    return this.#linked(this.#byNode, node);
  }

  ofEvaluation(evalId: string): number[] {
    return this.#linked(this.#byEvaluation, this.evaluations.find(evalId));
  }

  /** Returns the counts of a job, or undefined if it has neither allocations nor evaluations. */
  countsOf(namespace: string, jobId: string): JobCounts | undefined {
    const number = this.jobs.find(rowKey(namespace, jobId));
    return number === undefined ? undefined : this.jobs.at(number);
  }

  useJob(namespace: string, jobId: string): number {
    return this.jobs.use(rowKey(namespace, jobId), () => new JobCounts(namespace, jobId));
  }

  /**
   * Returns the number of a task group in one version of a job, and counts one more use of it. A job that was purged
   * and registered again is a different job.
   */
  useVersion(job: Job, group: TaskGroup): number {
    const { namespace, id, createIndex, version } = job;
    return this.versions.use(versionKey(namespace, id, createIndex, version, group.name), () => {
      const jobNumber = this.useJob(namespace, id);
      this.jobSizes.hold(job);
      return groupVersion(job, group, jobNumber, this.jobs.at(jobNumber));
    });
  }

  /** Whether an allocation runs this version of the job. */
  isVersionUsed({ namespace, id, createIndex, version, taskGroups }: Job): boolean {
    return (taskGroups ?? []).some(
      (group) => this.versions.find(versionKey(namespace, id, createIndex, version, group.name)) !== undefined,
    );
  }

  dropVersion(number: number): void {
    this.versions.drop(number);
    if (this.versions.isUsed(number)) return;
    this.jobs.drop(this.versions.at(number).jobNumber);
    this.jobSizes.release(this.versions.at(number).job);
  }

  /** Adds a row that the log entry at `index` creates. */
  insert(row: NewAllocation, index: number): number {
    const slot = this.#add(row, index);
    const { columns } = this;
    columns.desired.set(slot, 0);
    columns.client.set(slot, 0);
    columns.health.set(slot, 0);
    columns.isReplaced.set(slot, 0);
    columns.control.set(slot, 0);
    columns.details.set(slot, 0);
    columns.own.set(slot, this.bytes.put(row.own));
    this.#count(slot, 1);
    return slot;
  }

  /** Removes a row. Its values can still be read until the next log entry is applied. */
  remove(slot: number): void {
    const { columns } = this;
    this.#count(slot, -1);
    this.#unlink(slot);
    this.created.remove(slot);
    this.ids.remove(slot);
    for (const part of [columns.own, columns.control, columns.details, columns.services])
      this.bytes.free(part.get(slot));
    this.dropVersion(columns.version.get(slot));
    this.evaluations.drop(columns.evaluation.get(slot));
    this.deployments.drop(columns.deployment.get(slot));
    this.metrics.drop(columns.metric.get(slot));
    columns.createIndex.set(slot, 0);
    this.#slots.giveBack(slot);
  }

  /**
   * Appends rows to a table from which none have been removed. Each row counts as one more use of its shared values.
   * Call `finishRestore` after the last rows.
   */
  restore({ count, idWords, columns }: RestoredRows): void {
    const first = this.slotEnd;
    while (this.#reserved < first + count) this.#reserve();
    this.ids.store(first, idWords);
    for (const [name, values] of columns) this.columns[name].setRange(first, values);
    for (let left = count; left > 0; left--) {
      const slot = this.#slots.take();
      this.#byNode.add(this.columns.node.get(slot), slot);
    }
    const compared = ALIKE_COLUMNS.map((name) => columns.get(name) as Float64Array);
    for (let from = 0, end = 0; from < count; from = end) {
      end = compared.reduce((limit, values) => equalUntil(values, from, limit), count);
      this.#adopt(first + from, end - from);
    }
    this.#unordered += count;
    if (this.#unordered >= CREATION_BATCH_ROWS) this.#orderByCreation();
    if (this.slotEnd - this.size >= ID_BATCH_ROWS) this.#orderById();
  }

  finishRestore(): void {
    if (this.#unordered > 0) this.#orderByCreation();
    if (this.slotEnd > this.size) this.#orderById();
  }

  setStatuses(slot: number, desired: DesiredStatus, client: ClientStatus): void {
    this.#count(slot, -1);
    this.columns.desired.set(slot, codeOf(desiredStatuses, desired));
    this.columns.client.set(slot, codeOf(clientStatuses, client));
    this.#count(slot, 1);
  }

  /** Makes an allocation belong to another version of its job, after an in-place update. */
  move(slot: number, version: number, evaluation: number, deployment: number): void {
    const { columns } = this;
    const before = [columns.version.get(slot), columns.evaluation.get(slot), columns.deployment.get(slot)] as const;
    this.#count(slot, -1);
    this.#unlink(slot);
    columns.version.set(slot, version);
    columns.evaluation.set(slot, evaluation);
    columns.deployment.set(slot, deployment);
    this.#link(slot);
    this.#count(slot, 1);
    this.dropVersion(before[0]);
    this.evaluations.drop(before[1]);
    this.deployments.drop(before[2]);
  }

  /** Replaces one of the variable-length parts of a row. */
  setPart(part: "control" | "details" | "services", slot: number, bytes: Uint8Array): void {
    const column = this.columns[part];
    if (!this.isLiveAt(slot))
      this.endedBytes.add(this.jobAt(slot).namespace, bytes.length - this.bytes.sizeOf(column.get(slot)));
    this.bytes.free(column.get(slot));
    column.set(slot, this.bytes.put(bytes));
  }

  /** Makes the slots and numbers of removed rows available again, if the rows were removed before the previous call. */
  recycle(): void {
    this.#slots.recycle();
    this.bytes.recycle();
    for (const values of [this.versions, this.jobs, this.evaluations, this.deployments, this.metrics]) values.recycle();
  }

  #add(row: NewAllocation, index: number): number {
    const slot = this.#slots.take();
    const { columns } = this;
    if (slot >= this.#reserved) this.#reserve();
    this.ids.insert(row.id, slot);
    columns.nameIndex.set(slot, row.nameIndex);
    columns.node.set(slot, row.node);
    columns.version.set(slot, row.version);
    columns.evaluation.set(slot, row.evaluation);
    columns.deployment.set(slot, row.deployment);
    columns.metric.set(slot, row.metric);
    columns.services.set(slot, 0);
    columns.createIndex.set(slot, index);
    columns.createTimeMs.set(slot, row.timeMs);
    this.created.add(slot);
    this.#link(slot);
    return slot;
  }

  #orderByCreation(): void {
    this.created.addAll(this.slotEnd - this.#unordered, this.#unordered);
    this.#unordered = 0;
  }

  #orderById(): void {
    this.ids.insertStored(this.size, this.slotEnd - this.size);
  }

  /** Counts and links consecutive restored rows that agree in `ALIKE_COLUMNS`. */
  #adopt(slot: number, count: number): void {
    const { columns } = this;
    this.versions.useAgain(columns.version.get(slot), count);
    this.evaluations.useAgain(columns.evaluation.get(slot), count);
    this.deployments.useAgain(columns.deployment.get(slot), count);
    this.metrics.useAgain(columns.metric.get(slot), count);
    this.#byJob.add(this.versionAt(slot).jobNumber, slot, count);
    this.#byEvaluation.add(columns.evaluation.get(slot), slot, count);
    this.#count(slot, count);
  }

  #reserve(): void {
    this.#reserved += CHUNK_ROWS;
    for (const column of Object.values(this.columns) as Column[]) column.reserve(this.#reserved);
  }

  #linked(links: Links, owner: number | undefined): number[] {
    return owner === undefined ? [] : links.of(owner);
  }

  #link(slot: number): void {
    this.#byJob.add(this.versionAt(slot).jobNumber, slot);
    this.#byNode.add(this.columns.node.get(slot), slot);
    this.#byEvaluation.add(this.columns.evaluation.get(slot), slot);
  }

  #unlink(slot: number): void {
    this.#byJob.remove(this.versionAt(slot).jobNumber, slot);
    this.#byNode.remove(this.columns.node.get(slot), slot);
    this.#byEvaluation.remove(this.columns.evaluation.get(slot), slot);
  }

  /** Counts `change` rows from `slot` on, which must be alike. A change of -1 takes back the count of one row. */
  #count(slot: number, change: number): void {
    const { jobCounts, counts } = this.versionAt(slot);
    jobCounts.countAllocation(counts, this.columns.desired.get(slot), this.columns.client.get(slot), change);
    assert(jobCounts.allocations >= 0, "a job has no negative number of allocations");
    if (this.isLiveAt(slot)) return;
    let bytes = 0;
    for (let row = slot; row < slot + Math.abs(change); row++) bytes += this.#bytesAt(row);
    this.endedBytes.add(this.jobAt(slot).namespace, Math.sign(change) * bytes);
  }

  #bytesAt(slot: number): number {
    const { own, control, details, services } = this.columns;
    const sizeIn = (column: Column): number => this.bytes.sizeOf(column.get(slot));
    return ROW_BYTES + sizeIn(own) + sizeIn(control) + sizeIn(details) + sizeIn(services);
  }
}

/** Returns the position of the first value before `limit` that differs from the one at `from`, or else `limit`. */
function equalUntil(values: Float64Array, from: number, limit: number): number {
  let end = from + 1;
  while (end < limit && values[end] === values[from]) end++;
  return end;
}

function versionKey(namespace: string, id: string, createIndex: number, version: number, group: string): string {
  return rowKey(namespace, id, String(createIndex), String(version), group);
}

function makeColumns(): AllocationColumns {
  return {
    version: new Column(),
    node: new Column(),
    nameIndex: new Column(),
    evaluation: new Column(),
    deployment: new Column(),
    metric: new Column(),
    desired: new Column(),
    client: new Column(),
    health: new Column(),
    isReplaced: new Column(),
    createIndex: new Column(),
    modifyIndex: new Column(),
    allocModifyIndex: new Column(),
    createTimeMs: new Column(),
    modifyTimeMs: new Column(),
    own: new Column(),
    control: new Column(),
    details: new Column(),
    services: new Column(),
  };
}
