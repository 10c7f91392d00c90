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
const NO_BYTES = new Uint8Array(0);
/** The encoder copies this many rows from the columns at once, which is much faster than reading single cells. */
const BATCH_ROWS = 128;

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

/** Encodes the allocations of a frozen state in blocks of about `blockBytes`. */
export function* allocationBlocks(store: FrozenStore, blockBytes: number): Generator<Uint8Array> {
  const encoder = new AllocationEncoder(store);
  for (let block = encoder.nextBlock(blockBytes); block.length > 0; block = encoder.nextBlock(blockBytes)) yield block;
}

class AllocationEncoder {
  readonly #store: FrozenStore;
  readonly #columns: readonly FrozenStore["allocations"]["idWords"][];
  readonly #kinds = cells.map((name) => sharedKinds[name] ?? 0);
  readonly #defined: readonly Set<number>[] = Array.from({ length: NODE + 1 }, () => new Set());
  /** The numbers of the bases in the snapshot, by their addresses. */
  readonly #bases = new Map<number, number>();
  /** The cells of the previous row. No cell is negative, so the first row contains all of them. */
  readonly #row = new Float64Array(cells.length).fill(-1);
  readonly #differences = new Float64Array(cells.length);
  readonly #batch = new Float64Array(cells.length * BATCH_ROWS);
  readonly #ids = new Int32Array(ID_WORDS * BATCH_ROWS);
  #slot = 0;

  constructor(store: FrozenStore) {
    this.#store = store;
    this.#columns = cells.map((name) => store.allocations.columns[name]);
  }

  nextBlock(bytes: number): Uint8Array {
    const { slotEnd, idWords } = this.#store.allocations;
    const writer = new ByteWriter();
    for (; this.#slot < slotEnd && writer.length < bytes; this.#slot++) {
      const row = this.#slot % BATCH_ROWS;
      if (row === 0) {
        this.#columns.forEach((column, at) => this.#batch.set(column.range(this.#slot, BATCH_ROWS), at * BATCH_ROWS));
        this.#ids.set(idWords.range(this.#slot * ID_WORDS, this.#ids.length));
      }
      if (this.#batch[cellAt.createIndex * BATCH_ROWS + row] !== 0) this.#write(writer, row);
    }
    return writer.finish();
  }

  #write(writer: ByteWriter, row: number): void {
    const { bytes } = this.#store.allocations;
    const batch = this.#batch;
    const previous = this.#row;
    let mask = 0;
    for (let at = 0; at < CELLS; at++) {
      const cell = batch[at * BATCH_ROWS + row] as number;
      const value = at < FIRST_RECORD || cell === 0 ? cell : this.#baseNumber(writer, cell | 0);
      if (value === previous[at]) continue;
      mask |= 1 << at;
      this.#differences[at] = value - (previous[at] as number);
      previous[at] = value;
      if (this.#kinds[at] !== 0) this.#define(writer, this.#kinds[at] as number, value | 0);
    }
    writer.byte(ROW);
    for (let word = 0; word < ID_WORDS; word++) writer.uint32(this.#ids[row * ID_WORDS + word] as number);
    writer.uint(mask);
    for (let at = 0; mask !== 0; mask >>= 1, at++) if (mask & 1) writer.int(this.#differences[at] as number);
    for (let at = FIRST_RECORD; at < CELLS; at++) {
      const address = (batch[at * BATCH_ROWS + row] as number) | 0;
      if (address === 0) writer.byte(0);
      else if (previous[at] === 0) writer.bytes(bytes.get(address));
      else bytes.writePatchOf(address, writer);
    }
  }

  /** Returns the number of a record's base, and defines the base if this is its first use. */
  #baseNumber(writer: ByteWriter, address: number): number {
    const { bytes } = this.#store.allocations;
    const base = bytes.baseOf(address);
    const known = base === 0 ? 0 : this.#bases.get(base);
    if (known !== undefined) return known;
    this.#bases.set(base, this.#bases.size + 1);
    writer.byte(BASE);
    writer.uint(this.#bases.size);
    writer.bytes(bytes.get(base));
    return this.#bases.size;
  }

  /** Writes the definition of a shared value, unless the snapshot already has it. */
  #define(writer: ByteWriter, kind: number, number: number): void {
    const defined = this.#defined[kind] as Set<number>;
    if (defined.has(number)) return;
    defined.add(number);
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

/** Returns the number under which the store keeps a shared value, and counts one more use of it. */
type Use = () => number;

/** Returns a `Use` that adds a shared value to the store with `first`, and counts each later use with `again`. */
function lazyUse(first: Use, again: (number: number) => number): Use {
  let number: number | undefined;
  return () => (number = number === undefined ? first() : again(number));
}

/** Decodes the blocks that `allocationBlocks` wrote, in the same order. The store must already contain the jobs. */
export class AllocationDecoder {
  readonly #store: Store;
  readonly #defined: readonly Map<number, Use>[] = Array.from({ length: BASE + 1 }, () => new Map());
  readonly #row = new Float64Array(cells.length).fill(-1);

  constructor(store: Store) {
    this.#store = store;
  }

  readBlock(reader: ByteReader): void {
    while (!reader.isDone) {
      const kind = reader.byte();
      if (kind === ROW) this.#readRow(reader);
      else if (kind === FULL_ROW || kind === FULL_ROW_WITH_SERVICES) this.#readFullRow(reader, kind !== FULL_ROW);
      else if (kind > BASE) throw new FailureError(failure("corrupt", `an item has the unknown tag ${kind}`));
      else this.#defined[kind]?.set(reader.uint(), this.#readDefinition(kind, reader));
    }
  }

  #readDefinition(kind: number, reader: ByteReader): Use {
    const { allocations, nodes } = this.#store;
    const { versions, metrics, bytes } = allocations;
    if (kind === VERSION) {
      const { job, group: name } = this.#readVersion(reader);
      const group = groupOf(job, name);
      if (!group) throw damaged(`group ${JSON.stringify(name)} of job ${JSON.stringify(job.id)}`);
      return lazyUse(() => allocations.useVersion(job, group), versions.useAgain.bind(versions));
    }
    if (kind === METRIC) {
      const value = { metric: reader.bytes().slice(), nodes: reader.bytes().slice() };
      return lazyUse(() => metrics.add(value), metrics.useAgain.bind(metrics));
    }
    if (kind === BASE) {
      const address = bytes.putBase(shortRecord(reader));
      return () => address;
    }
    const id = reader.text();
    if (kind === NODE) return lazyUse(() => nodes.slotFor(id), Number);
    const ids = kind === EVALUATION ? allocations.evaluations : allocations.deployments;
    return lazyUse(() => ids.use(id, () => id), ids.useAgain.bind(ids));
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
    const id = [reader.uint32(), reader.uint32(), reader.uint32(), reader.uint32()] as const;
    for (let mask = reader.uint(), at = 0; mask !== 0; mask >>>= 1, at++)
      if (mask & 1) this.#row[at] = this.#cell(at) + reader.int();
    this.#restore(id, reader, true);
  }

  #readFullRow(reader: ByteReader, hasServices: boolean): void {
    const id = [reader.uint(), reader.uint(), reader.uint(), reader.uint()] as const;
    for (const at of fullRowCells) this.#row[at] = reader.uint();
    this.#row.fill(0, FIRST_RECORD);
    this.#restore(id, reader, hasServices);
  }

  /** Adds the allocation whose cells have been read. `reader` is at its records. */
  #restore(id: readonly [number, number, number, number], reader: ByteReader, hasServices: boolean): void {
    const { allocations, services } = this.#store;
    const row = {
      id,
      nameIndex: this.#cell(cellAt.nameIndex),
      node: this.#use(NODE, cellAt.node),
      version: this.#use(VERSION, cellAt.version),
      evaluation: this.#use(EVALUATION, cellAt.evaluation),
      deployment: this.#use(DEPLOYMENT, cellAt.deployment),
      metric: this.#use(METRIC, cellAt.metric),
      own: NO_BYTES,
      timeMs: this.#cell(cellAt.createTimeMs),
    };
    const slot = this.#store.restoreAllocation(row, {
      desired: this.#cell(cellAt.desired),
      client: this.#cell(cellAt.client),
      health: this.#cell(cellAt.health),
      isReplaced: this.#cell(cellAt.isReplaced),
      createIndex: this.#cell(cellAt.createIndex),
      modifyIndex: this.#cell(cellAt.modifyIndex),
      allocModifyIndex: this.#cell(cellAt.allocModifyIndex),
      modifyTimeMs: this.#cell(cellAt.modifyTimeMs),
      own: this.#readRecord(reader, cellAt.own),
      control: this.#readRecord(reader, cellAt.control),
      details: this.#readRecord(reader, cellAt.details),
    });
    allocations.columns.services.set(slot, hasServices ? this.#readRecord(reader, cellAt.services) : 0);
    services.restore(slot);
  }

  /** Stores a record and returns its address. */
  #readRecord(reader: ByteReader, at: number): number {
    const { bytes } = this.#store.allocations;
    if (this.#cell(at) !== 0) return bytes.putPatch(this.#use(BASE, at), shortRecord(reader));
    const length = reader.uint();
    return length === 0 ? 0 : bytes.put(reader.take(length));
  }

  #cell(at: number): number {
    return this.#row[at] as number;
  }

  #use(kind: number, at: number): number {
    const use = this.#defined[kind]?.get(this.#cell(at));
    if (use === undefined) throw damaged(`a value of kind ${kind}`);
    return use();
  }
}

function shortRecord(reader: ByteReader): Uint8Array {
  const record = reader.bytes();
  if (record.length <= BASE_BYTES_MAX) return record;
  throw new FailureError(failure("corrupt", `a shared record has more than ${BASE_BYTES_MAX} bytes`));
}

function damaged(what: string): FailureError {
  return new FailureError(failure("corrupt", `an allocation refers to ${what}, which the snapshot does not contain`));
}
