/**
 * The encoding of allocations in a snapshot. A row refers by number to the values that it shares with others: its
 * version, evaluation, deployment, metric and node. The first row that uses a number comes after a record that defines
 * it.
 */
import { failure, FailureError, orThrow } from "#core/base";
import { type ClientStatus, clientStatuses, type DesiredStatus, desiredStatuses, Job } from "#core/model";
import { type FrozenStore, groupOf, type SharedMetric, type Store, versionKey } from "#core/store";
import { type ByteReader, ByteWriter, readBinary, writeBinary } from "#core/wire";

const ROW = 0;
const VERSION = 1;
const EVALUATION = 2;
const DEPLOYMENT = 3;
const METRIC = 4;
const NODE = 5;
/** A row that is followed by the services of the allocation. */
const ROW_WITH_SERVICES = 6;

const ID_WORDS = 4;

/** The columns whose values are written to a row as they are. */
const plainColumns = [
  "health",
  "isReplaced",
  "createIndex",
  "modifyIndex",
  "allocModifyIndex",
  "createTimeMs",
  "modifyTimeMs",
] as const;

/** Encodes the allocations of a frozen state in blocks of about `blockBytes`. */
export function* allocationBlocks(store: FrozenStore, blockBytes: number): Generator<Uint8Array> {
  const encoder = new AllocationEncoder(store);
  let writer = new ByteWriter();
  for (let slot = 0; slot < store.allocations.slotEnd; slot++) {
    if (store.allocations.columns.createIndex.get(slot) === 0) continue;
    encoder.write(writer, slot);
    if (writer.length < blockBytes) continue;
    yield writer.finish();
    writer = new ByteWriter();
  }
  if (writer.length > 0) yield writer.finish();
}

class AllocationEncoder {
  readonly #store: FrozenStore;
  readonly #defined: readonly Set<number>[] = Array.from({ length: NODE + 1 }, () => new Set());

  constructor(store: FrozenStore) {
    this.#store = store;
  }

  write(writer: ByteWriter, slot: number): void {
    const { columns, table, bytes, idWords } = this.#store.allocations;
    const evaluation = columns.evaluation.get(slot);
    const deployment = columns.deployment.get(slot);
    const metric = columns.metric.get(slot);
    const node = columns.node.get(slot);
    if (this.#begin(VERSION, writer, columns.version.get(slot))) this.#writeVersion(writer, columns.version.get(slot));
    if (this.#begin(EVALUATION, writer, evaluation)) writer.text(table.evaluations.at(evaluation));
    if (this.#begin(DEPLOYMENT, writer, deployment)) writer.text(table.deployments.at(deployment));
    if (this.#begin(METRIC, writer, metric)) writeMetric(writer, table.metrics.at(metric));
    if (this.#begin(NODE, writer, node)) writer.text(this.#store.nodeTable.idAt(node));
    const services = bytes.get(columns.services.get(slot));
    writer.byte(services.length > 0 ? ROW_WITH_SERVICES : ROW);
    for (let word = 0; word < ID_WORDS; word++) writer.uint(idWords.get(slot * ID_WORDS + word) >>> 0);
    for (const number of [columns.version.get(slot), evaluation, deployment, metric, node]) writer.uint(number);
    writer.uint(columns.nameIndex.get(slot));
    writer.byte(columns.desired.get(slot));
    writer.byte(columns.client.get(slot));
    for (const name of plainColumns) writer.uint(columns[name].get(slot));
    for (const part of [columns.own, columns.control, columns.details]) writer.bytes(bytes.get(part.get(slot)));
    if (services.length > 0) writer.bytes(services);
  }

  /**
   * If a shared value is not defined yet, writes the header of its definition and returns true. The caller then writes
   * the value.
   */
  #begin(kind: number, writer: ByteWriter, number: number): boolean {
    const defined = this.#defined[kind] as Set<number>;
    if (defined.has(number)) return false;
    defined.add(number);
    writer.byte(kind);
    writer.uint(number);
    return true;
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

interface Defined {
  readonly versions: Map<number, { readonly job: Job; readonly group: string }>;
  readonly texts: readonly Map<number, string>[];
  readonly metrics: Map<number, { readonly value: SharedMetric; number: number | undefined }>;
}

/** Decodes the blocks that `allocationBlocks` wrote, in the same order. The store must already contain the jobs. */
export class AllocationDecoder {
  readonly #store: Store;
  readonly #defined: Defined = {
    versions: new Map(),
    texts: Array.from({ length: NODE + 1 }, () => new Map()),
    metrics: new Map(),
  };

  constructor(store: Store) {
    this.#store = store;
  }

  readBlock(reader: ByteReader): void {
    while (!reader.isDone) {
      const kind = reader.byte();
      if (kind === ROW || kind === ROW_WITH_SERVICES) this.#readRow(reader, kind === ROW_WITH_SERVICES);
      else this.#readDefinition(kind, reader);
    }
  }

  #readDefinition(kind: number, reader: ByteReader): void {
    const number = reader.uint();
    if (kind === VERSION) this.#defined.versions.set(number, this.#readVersion(reader));
    else if (kind === METRIC) {
      const value = { metric: reader.bytes().slice(), nodes: reader.bytes().slice() };
      this.#defined.metrics.set(number, { value, number: undefined });
    } else this.#defined.texts[kind]?.set(number, reader.text());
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

  #readRow(reader: ByteReader, hasServices: boolean): void {
    const words = [reader.uint(), reader.uint(), reader.uint(), reader.uint()] as const;
    const [version, evaluation, deployment] = [reader.uint(), reader.uint(), reader.uint()];
    const [metric, node, nameIndex] = [reader.uint(), reader.uint(), reader.uint()];
    const desired = desiredStatuses[reader.byte()] as DesiredStatus;
    const client = clientStatuses[reader.byte()] as ClientStatus;
    const plain = Object.fromEntries(plainColumns.map((name) => [name, reader.uint()])) as {
      readonly [K in (typeof plainColumns)[number]]: number;
    };
    const [own, control, details] = [reader.bytes(), reader.bytes(), reader.bytes()];
    const services = hasServices ? reader.bytes() : new Uint8Array(0);
    const { allocations, nodes } = this.#store;
    const text = (kind: number, number: number): string => defined(this.#defined.texts[kind]?.get(number), kind);
    const evalId = text(EVALUATION, evaluation);
    const deploymentId = text(DEPLOYMENT, deployment);
    this.#store.restoreAllocation(
      {
        id: words,
        nameIndex,
        node: nodes.slotFor(text(NODE, node)),
        version: this.#useVersion(version),
        evaluation: allocations.evaluations.use(evalId, () => evalId),
        deployment: allocations.deployments.use(deploymentId, () => deploymentId),
        metric: this.#useMetric(metric),
        own,
        timeMs: plain.modifyTimeMs,
      },
      { ...plain, desired, client, control, details, services },
    );
  }

  #useVersion(number: number): number {
    const { job, group: name } = defined(this.#defined.versions.get(number), VERSION);
    const group = groupOf(job, name);
    if (!group) throw damaged(`group ${JSON.stringify(name)} of job ${JSON.stringify(job.id)}`);
    return this.#store.allocations.useVersion(job, group);
  }

  #useMetric(number: number): number {
    const known = defined(this.#defined.metrics.get(number), METRIC);
    const { metrics } = this.#store.allocations;
    if (known.number === undefined) known.number = metrics.add(known.value);
    else metrics.useAgain(known.number);
    return known.number;
  }
}

function defined<T>(value: T | undefined, kind: number): T {
  if (value === undefined) throw damaged(`a value of kind ${kind}`);
  return value;
}

function damaged(what: string): FailureError {
  return new FailureError(failure("corrupt", `an allocation refers to ${what}, which the snapshot does not contain`));
}
