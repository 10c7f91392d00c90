/**
 * The encoding of allocations in a snapshot. A row refers by number to the values that it shares with others: its
 * version, evaluation, deployment, metric and node, and the bases of its records (a record may be stored as a patch to
 * a shared base). Each number is defined before the first row that uses it. A row contains only the columns in which it
 * differs from the row before it.
 */
import { failure, FailureError, orThrow } from "#core/base";
import { Job } from "#core/model";
import { BASE_BYTES_MAX, type FrozenStore, groupOf, type SharedMetric, type Store, versionKey } from "#core/store";
import { type ByteReader, ByteWriter, readBinary, writeBinary } from "#core/wire";

/**
 * The tags of the items in a block. The first two occur only in older snapshots, whose rows have all columns and whole
 * records.
 */
const FULL_ROW = 0;
const FULL_ROW_WITH_SERVICES = 6;
const VERSION = 1;
const EVALUATION = 2;
const DEPLOYMENT = 3;
const METRIC = 4;
const NODE = 5;
const BASE = 7;
const ROW = 8;

const ID_WORDS = 4;
/** This many rows are copied from or to the columns at once, which is much faster than handling single cells. */
const BATCH_ROWS = 256;
/** The distance between columns in a batch. With a power of two, they would evict each other from the processor's cache. */
const STRIDE = BATCH_ROWS + 8;

/**
 * The numeric cells of a row. The cells that change most often come first, so that the bit mask of changed cells
 * usually fits in one byte. The last four each hold the number of a record's base, or 0 if it has none.
 */
const cells = [
  "node",
  "nameIndex",
  "modifyIndex",
  "modifyTimeMs",
  "client",
  "desired",
  "health",
  "isReplaced",
  "createIndex",
  "createTimeMs",
  "allocModifyIndex",
  "version",
  "evaluation",
  "deployment",
  "metric",
  "own",
  "control",
  "details",
  "services",
] as const;
const cellAt = Object.fromEntries(cells.map((name, at) => [name, at])) as Record<(typeof cells)[number], number>;
const CELLS = cells.length;
const ALL_CELLS = 2 ** CELLS - 1;
const FIRST_RECORD = cellAt.own;
/** The order of the cells in a full row. */
const fullRowCells = [
  ...(["version", "evaluation", "deployment", "metric", "node", "nameIndex", "desired", "client", "health"] as const),
  ...(["isReplaced", "createIndex", "modifyIndex", "allocModifyIndex", "createTimeMs", "modifyTimeMs"] as const),
].map((name) => cellAt[name]);
/** The kind of the shared value that each cell refers to, if any. */
const sharedKinds: Partial<Record<(typeof cells)[number], number>> = {
  version: VERSION,
  evaluation: EVALUATION,
  deployment: DEPLOYMENT,
  metric: METRIC,
  node: NODE,
};
const kinds = cells.map((name) => sharedKinds[name] ?? 0);

/** Encodes the allocations of a frozen state in blocks of about `blockBytes`. Each is valid until the next one. */
export function* allocationBlocks(store: FrozenStore, blockBytes: number): Generator<Uint8Array> {
  const encoder = new AllocationEncoder(store);
  for (let block = encoder.nextBlock(blockBytes); block.length > 0; block = encoder.nextBlock(blockBytes)) yield block;
}

class AllocationEncoder {
  readonly #store: FrozenStore;
  readonly #columns: readonly FrozenStore["allocations"]["idWords"][];
  readonly #writer = new ByteWriter();
  readonly #isDefined: readonly boolean[][] = Array.from({ length: NODE + 1 }, () => []);
  /** The numbers of the bases in the snapshot, by their addresses. */
  readonly #bases = new Map<number, number>();
  /** The cells of the previous row. No cell is negative, so the first row contains all of them. */
  readonly #row = new Float64Array(cells.length).fill(-1);
  /** The addresses of the bases of the previous row's records. */
  readonly #rowBases = new Int32Array(CELLS).fill(-1);
  readonly #differences = new Float64Array(cells.length);
  readonly #batch = new Float64Array(cells.length * STRIDE);
  readonly #ids = new Int32Array(ID_WORDS * BATCH_ROWS);
  #slot = 0;

  constructor(store: FrozenStore) {
    this.#store = store;
    this.#columns = cells.map((name) => store.allocations.columns[name]);
  }

  nextBlock(bytes: number): Uint8Array {
    const { slotEnd, idWords } = this.#store.allocations;
    const writer = this.#writer;
    for (; this.#slot < slotEnd && writer.length < bytes; this.#slot++) {
      const row = this.#slot % BATCH_ROWS;
      if (row === 0) {
        this.#columns.forEach((column, at) => this.#batch.set(column.range(this.#slot, BATCH_ROWS), at * STRIDE));
        this.#ids.set(idWords.range(this.#slot * ID_WORDS, this.#ids.length));
      }
      if (this.#batch[cellAt.createIndex * STRIDE + row] !== 0) this.#write(writer, row);
    }
    return writer.drain();
  }

  #write(writer: ByteWriter, row: number): void {
    let mask = this.#compareCells(writer, row) | this.#compareBases(writer, row);
    writer.byte(ROW);
    for (let word = 0; word < ID_WORDS; word++) writer.uint32(this.#ids[row * ID_WORDS + word] as number);
    writer.uint(mask);
    for (let at = 0; mask !== 0; mask >>= 1, at++) if (mask & 1) writer.int(this.#differences[at] as number);
    const { bytes } = this.#store.allocations;
    for (let at = FIRST_RECORD; at < CELLS; at++) {
      const address = (this.#batch[at * STRIDE + row] as number) | 0;
      if (address === 0) writer.byte(0);
      else if (this.#rowBases[at] === 0) writer.bytes(bytes.get(address));
      else bytes.writePatchOf(address, writer);
    }
  }

  /** Returns the mask of the cells before the records that have changed, and defines the values that they refer to. */
  #compareCells(writer: ByteWriter, row: number): number {
    const batch = this.#batch;
    const previous = this.#row;
    let mask = 0;
    for (let at = 0; at < FIRST_RECORD; at++) {
      const value = batch[at * STRIDE + row] as number;
      if (value === previous[at]) continue;
      mask |= this.#change(at, value);
      if (kinds[at] !== 0) this.#define(writer, kinds[at] as number, value | 0);
    }
    return mask;
  }

  /** Returns the mask of the records whose base has changed. */
  #compareBases(writer: ByteWriter, row: number): number {
    const { bytes } = this.#store.allocations;
    let mask = 0;
    for (let at = FIRST_RECORD; at < CELLS; at++) {
      const base = bytes.baseOf((this.#batch[at * STRIDE + row] as number) | 0);
      if (base === this.#rowBases[at]) continue;
      this.#rowBases[at] = base;
      mask |= this.#change(at, this.#baseNumber(writer, base));
    }
    return mask;
  }

  /** Notes the new value of a cell, and returns its bit in the mask. */
  #change(at: number, value: number): number {
    this.#differences[at] = value - (this.#row[at] as number);
    this.#row[at] = value;
    return 1 << at;
  }

  /** Returns the number of the base at an address, and defines the base if this is its first use. */
  #baseNumber(writer: ByteWriter, base: number): number {
    const known = base === 0 ? 0 : this.#bases.get(base);
    if (known !== undefined) return known;
    this.#bases.set(base, this.#bases.size + 1);
    writer.byte(BASE);
    writer.uint(this.#bases.size);
    writer.bytes(this.#store.allocations.bytes.get(base));
    return this.#bases.size;
  }

  /** Writes the definition of a shared value, unless the snapshot already has it. */
  #define(writer: ByteWriter, kind: number, number: number): void {
    const isDefined = this.#isDefined[kind] as boolean[];
    if (isDefined[number] === true) return;
    isDefined[number] = true;
    const { table } = this.#store.allocations;
    writer.byte(kind);
    writer.uint(number);
    if (kind === VERSION) this.#writeVersion(writer, number);
    else if (kind === METRIC) writeMetric(writer, table.metrics.at(number));
    else if (kind === NODE) writer.text(this.#store.nodeTable.idAt(number));
    else writer.text((kind === EVALUATION ? table.evaluations : table.deployments).at(number));
  }

  /**
   * Writes a reference to a job version. If the snapshot does not contain that version, because the job was purged, the
   * whole version is written here.
   */
  #writeVersion(writer: ByteWriter, number: number): void {
    const { job, group } = this.#store.allocations.table.versions.at(number);
    const known = this.#store.jobVersions.get(versionKey(job.namespace, job.id, job.version));
    const isKnown = known?.createIndex === job.createIndex;
    writer.text(group.name);
    writer.byte(isKnown ? 1 : 0);
    if (!isKnown) return writer.nested((content) => writeBinary(content, Job, job));
    writer.text(job.namespace);
    writer.text(job.id);
    writer.uint(job.version);
  }
}

function writeMetric(writer: ByteWriter, { metric, nodes }: SharedMetric): void {
  writer.bytes(metric);
  writer.bytes(nodes);
}

/**
 * Decodes the blocks that `allocationBlocks` wrote, in the same order. The store must already contain the jobs. It has
 * all allocations only after `finish`.
 */
export class AllocationDecoder {
  readonly #store: Store;
  /**
   * For each kind, the numbers or addresses of the shared values in the store, by their numbers in the snapshot. Each
   * definition counts as one use of its value until `finish`.
   */
  readonly #defined: readonly Map<number, number>[] = Array.from({ length: BASE + 1 }, () => new Map());
  /** The cells of the current row, as the snapshot has them. */
  readonly #row = new Float64Array(CELLS).fill(-1);
  /** The cells of `#row` with the store's numbers for shared values. */
  readonly #resolved = new Float64Array(CELLS);
  /** The mask of the cells of `#resolved` that are out of date. */
  #stale = ALL_CELLS;
  readonly #batch = new Float64Array(CELLS * STRIDE);
  readonly #ids = new Int32Array(ID_WORDS * BATCH_ROWS);
  #count = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Returns the number of allocations in the block. */
  readBlock(reader: ByteReader): number {
    const before = this.#store.allocations.slotEnd + this.#count;
    while (!reader.isDone) {
      const kind = reader.byte();
      if (kind === ROW) this.#readRow(reader);
      else if (kind === FULL_ROW || kind === FULL_ROW_WITH_SERVICES) this.#readFullRow(reader, kind !== FULL_ROW);
      else if (kind > BASE) throw new FailureError(failure("corrupt", `an item has the unknown tag ${kind}`));
      else this.#defined[kind]?.set(reader.uint(), this.#readDefinition(kind, reader));
      if (this.#count === BATCH_ROWS) this.#flush();
    }
    return this.#store.allocations.slotEnd + this.#count - before;
  }

  finish(): void {
    const { allocations } = this.#store;
    if (this.#count > 0) this.#flush();
    allocations.finishRestore();
    this.#defined[VERSION]?.forEach((number) => allocations.dropVersion(number));
    this.#defined[EVALUATION]?.forEach((number) => allocations.evaluations.drop(number));
    this.#defined[DEPLOYMENT]?.forEach((number) => allocations.deployments.drop(number));
    this.#defined[METRIC]?.forEach((number) => allocations.metrics.drop(number));
    for (const defined of this.#defined) defined.clear();
    this.#stale = ALL_CELLS;
  }

  #readDefinition(kind: number, reader: ByteReader): number {
    const { allocations, nodes } = this.#store;
    if (kind === VERSION) {
      const { job, group: name } = this.#readVersion(reader);
      const group = groupOf(job, name);
      if (!group) throw damaged(`group ${JSON.stringify(name)} of job ${JSON.stringify(job.id)}`);
      return allocations.useVersion(job, group);
    }
    if (kind === METRIC)
      return allocations.metrics.add({ metric: reader.bytes().slice(), nodes: reader.bytes().slice() });
    if (kind === BASE) return allocations.bytes.putBase(reader.take(sharedLength(reader)));
    const id = reader.text();
    if (kind === NODE) return nodes.slotFor(id);
    return (kind === EVALUATION ? allocations.evaluations : allocations.deployments).use(id, () => id);
  }

  #readVersion(reader: ByteReader): { job: Job; group: string } {
    const group = reader.text();
    if (reader.byte() === 0) {
      const job = orThrow(readBinary(Job, reader.part()));
      return { job, group };
    }
    const [namespace, id, version] = [reader.text(), reader.text(), reader.uint()];
    const job = this.#store.jobVersion(namespace, id, version);
    if (!job) throw damaged(`version ${version} of job ${JSON.stringify(id)}`);
    return { job, group };
  }

  #readRow(reader: ByteReader): void {
    for (let word = 0; word < ID_WORDS; word++) this.#ids[this.#count * ID_WORDS + word] = reader.int32();
    const changed = reader.uint();
    for (let mask = changed, at = 0; mask !== 0; mask >>>= 1, at++)
      if (mask & 1) this.#row[at] = (this.#row[at] as number) + reader.int();
    this.#stale |= changed & ALL_CELLS;
    this.#addRow(reader, CELLS);
  }

  #readFullRow(reader: ByteReader, hasServices: boolean): void {
    for (let word = 0; word < ID_WORDS; word++) this.#ids[this.#count * ID_WORDS + word] = reader.uint();
    for (const at of fullRowCells) this.#row[at] = reader.uint();
    this.#row.fill(0, FIRST_RECORD);
    this.#stale = ALL_CELLS;
    this.#batch[cellAt.services * STRIDE + this.#count] = 0;
    this.#addRow(reader, hasServices ? CELLS : cellAt.services);
  }

  /** Adds the first `cellCount` cells of the current row to the batch. `reader` is at the row's records. */
  #addRow(reader: ByteReader, cellCount: number): void {
    const batch = this.#batch;
    const resolved = this.#resolved;
    const row = this.#count++;
    for (let at = 0; this.#stale !== 0; this.#stale >>= 1, at++) if (this.#stale & 1) this.#resolve(at);
    for (let at = 0; at < FIRST_RECORD; at++) batch[at * STRIDE + row] = resolved[at] as number;
    for (let at = FIRST_RECORD; at < cellCount; at++)
      batch[at * STRIDE + row] = this.#readRecord(reader, (resolved[at] as number) | 0);
  }

  #resolve(at: number): void {
    const cell = this.#row[at] as number;
    const kind = at >= FIRST_RECORD && cell !== 0 ? BASE : (kinds[at] as number);
    this.#resolved[at] = kind === 0 ? cell : this.#lookUp(kind, cell);
  }

  #lookUp(kind: number, number: number): number {
    const found = this.#defined[kind]?.get(number);
    if (found === undefined) throw damaged(`a value of kind ${kind}`);
    return found;
  }

  /** Stores a record and returns its address. `base` is 0 if the snapshot has the whole record. */
  #readRecord(reader: ByteReader, base: number): number {
    const { bytes } = this.#store.allocations;
    if (base !== 0) return bytes.readPatch(base, reader, sharedLength(reader));
    const length = reader.uint();
    return length === 0 ? 0 : bytes.put(reader.take(length));
  }

  #flush(): void {
    const count = this.#count;
    const valuesAt = (at: number): Float64Array => this.#batch.subarray(at * STRIDE, at * STRIDE + count);
    const columns = new Map(cells.map((name, at) => [name, valuesAt(at)]));
    this.#store.restoreAllocations({ count, idWords: this.#ids.subarray(0, count * ID_WORDS), columns });
    this.#count = 0;
  }
}

/** Reads the length of a base or a patch. */
function sharedLength(reader: ByteReader): number {
  const length = reader.uint();
  if (length <= BASE_BYTES_MAX) return length;
  throw new FailureError(failure("corrupt", `a shared record has more than ${BASE_BYTES_MAX} bytes`));
}

function damaged(what: string): FailureError {
  return new FailureError(failure("corrupt", `an allocation refers to ${what}, which the snapshot does not contain`));
}
