import { err, failure, FailureError, failureOf, ok, orThrow, type Result } from "#core/base";
import {
  AclPolicy,
  AclRole,
  AdmissionPolicy,
  BindingRule,
  AutopilotConfiguration,
  CsiClaim,
  Deployment,
  Evaluation,
  HostVolume,
  HostVolumeClaim,
  Job,
  JobScalingEvents,
  JobSubmission,
  JobSummary,
  MeshAuthority,
  MeshCopy,
  Namespace,
  Node,
  NodePool,
  PeriodicLaunch,
  RolloutRecord,
  RootKey,
  SchedulerConfiguration,
  SharedRow,
  SharingState,
  StoredAclToken,
  StoredCsiVolume,
  StoredMeshEntry,
  StoredQuota,
  StoredAuthMethod,
  StoredVariable,
  Timeline,
} from "#core/model";
import type { Struct } from "#core/schema";
import { freeze, type FrozenStore, noRestoration, type Restoration, Store, type TableName } from "#core/store";
import { ByteReader, ByteWriter, encodeBinary, readBinary, writeBinary } from "#core/wire";
import { AllocationDecoder, allocationBlocks } from "./allocation-rows.ts";
import { JobRowReader, JobRowWriter } from "./job-rows.ts";
import { NEWEST_TYPE, newestTypeBlocks, readNewestType } from "./newest-type.ts";
import { type Block, block, BlockReader, corrupt } from "./snapshot-blocks.ts";

const MAGIC = "DRVRSNAP";
const FORMAT_VERSION = 1;

/** The approximate size of a block. Blocks are small enough to be encoded and hashed in one turn of the event loop. */
const BLOCK_BYTES = 64 * 1024;

/** A section of a snapshot: its number, the type of its rows, and how to read them from and write them to a store. */
interface Section {
  readonly number: number;
  readonly noun: Struct;
  readonly rows: (store: FrozenStore) => Iterable<unknown>;
  readonly put: (store: Store, row: never) => void;
}

const sections: readonly Section[] = [
  section(
    1,
    Node,
    (store) => store.nodes,
    (store, row) => store.putNode(row),
  ),
  section(
    2,
    Job,
    (store) => store.jobVersions.values(),
    (store, row) => store.putJobVersion(row),
  ),
  section(
    3,
    Job,
    (store) => store.jobs.values(),
    (store, row) => store.putJob(row),
  ),
  section(
    4,
    JobSummary,
    (store) => store.summaries.values(),
    (store, row) => store.putSummary(row),
  ),
  section(
    5,
    JobSubmission,
    (store) => store.submissions.values(),
    (store, row) => store.putSubmission(row),
  ),
  section(
    6,
    Evaluation,
    (store) => store.evaluations.values(),
    (store, row) => store.putEvaluation(row),
  ),
  section(
    7,
    Deployment,
    (store) => store.deployments.values(),
    (store, row) => store.putDeployment(row),
  ),
  section(
    140,
    Timeline,
    (store) => store.timelines.values(),
    (store, row) => store.timelines.put(row),
  ),
  section(
    8,
    NodePool,
    (store) => store.nodePools.values(),
    (store, row) => store.putNodePool(row),
  ),
  section(
    9,
    Namespace,
    (store) => store.namespaces.values(),
    (store, row) => store.putNamespace(row),
  ),
  section(
    58,
    StoredQuota,
    (store) => store.quotas.values(),
    (store, row) => store.quotas.put(row),
  ),
  section(
    10,
    SchedulerConfiguration,
    (store) => (store.schedulerConfiguration ? [store.schedulerConfiguration] : []),
    (store, row) => store.putSchedulerConfiguration(row),
  ),
  section(
    110,
    AutopilotConfiguration,
    (store) => (store.autopilot ? [store.autopilot] : []),
    (store, row) => store.autopilot.put(row),
  ),
  section(
    20,
    PeriodicLaunch,
    (store) => store.periodicLaunches.values(),
    (store, row) => store.putPeriodicLaunch(row),
  ),
  section(
    21,
    JobScalingEvents,
    (store) => store.scalingEvents.values(),
    (store, row) => store.putScalingEvents(row),
  ),
  section(
    30,
    HostVolume,
    (store) => store.volumes.rows.values(),
    (store, row) => store.volumes.put(row),
  ),
  section(
    31,
    HostVolumeClaim,
    (store) => store.volumes.claims.values(),
    (store, row) => store.volumes.putClaim(row),
  ),
  section(
    170,
    StoredCsiVolume,
    (store) => store.csi.volumes.values(),
    (store, row) => store.csi.put(row),
  ),
  section(
    171,
    CsiClaim,
    (store) => store.csi.claims.values(),
    (store, row) => store.csi.putClaim(row),
  ),
  section(
    44,
    AdmissionPolicy,
    (store) => store.admissionPolicies.values(),
    (store, row) => store.admissionPolicies.put(row),
  ),
  section(
    130,
    RolloutRecord,
    (store) => store.rollouts.values(),
    (store, row) => store.rollouts.put(row),
  ),
  section(
    153,
    StoredMeshEntry,
    (store) => store.meshEntries.values(),
    (store, row) => store.mesh.put(row),
  ),
  section(
    154,
    MeshAuthority,
    (store) => (store.meshAuthority ? [store.meshAuthority] : []),
    (store, row) => store.mesh.authority.put(row),
  ),
  section(
    160,
    MeshCopy,
    (store) => store.meshCopies.values(),
    (store, row) => store.mesh.copies.put(row),
  ),
  section(
    45,
    RootKey,
    (store) => store.rootKeys,
    (store, row) => store.rootKeys.put(row),
  ),
  section(
    55,
    StoredVariable,
    (store) => store.variables.values(),
    (store, row) => store.variables.put(row),
  ),
  section(
    70,
    AclPolicy,
    (store) => store.policies.values(),
    (store, row) => store.policies.put(row),
  ),
  section(
    71,
    AclRole,
    (store) => store.roles.values(),
    (store, row) => store.roles.put(row),
  ),
  section(
    72,
    StoredAclToken,
    (store) => store.tokens.values(),
    (store, row) => store.tokens.put(row),
  ),
  section(
    90,
    StoredAuthMethod,
    (store) => store.authMethods.values(),
    (store, row) => store.signIn.putMethod(row),
  ),
  section(
    91,
    BindingRule,
    (store) => store.bindingRules.values(),
    (store, row) => store.signIn.putRule(row),
  ),
  section(
    125,
    SharingState,
    ({ sharing }) => (sharing.state ? [sharing.state] : []),
    (store, row) => store.sharing.put(row),
  ),
  section(
    126,
    SharedRow,
    (store) => store.sharing.staged.values(),
    (store, row) => store.sharing.staged.set(row.key, row),
  ),
];

/**
 * Maps the number of each job section to the number under which it is written in the compact form of `JobRowWriter`.
 * The original numbers occur only in older snapshots, which contain full rows.
 */
const sharedNumbers: ReadonlyMap<number, number> = new Map([
  [2, 22],
  [3, 23],
]);

const JOB_VERSIONS = 2;
const HEAD = 63;
/**
 * The allocation section of older snapshots. New ones use `ALLOCATIONS`, which older versions of Drover cannot read.
 */
const FULL_ALLOCATIONS = 64;
const ALLOCATIONS = 145;
const INDEXES = 65;
/** The prefix of removed nodes among the indexes. Older versions ignore unknown names, but refuse unknown sections. */
const REMOVED_NODE = "removed_node/";
const RESTORATION = 66;
const RESTORE_PART = 67;
const END = 0;

function section<T>(
  number: number,
  noun: Struct<T>,
  rows: (store: FrozenStore) => Iterable<T>,
  put: (store: Store, row: T) => void,
): Section {
  return { number, noun, rows, put: put as Section["put"] };
}

/** The pieces of a snapshot file. They can be read once. Dispose of this object to release the frozen state. */
export interface PersistedState extends Iterable<Uint8Array>, Disposable {}

/**
 * Freezes the current state for a snapshot. Its pieces are encoded only when they are read, which may take many turns
 * of the event loop. The file is a series of blocks. Each consists of its length, the number of its section, its
 * content, and a CRC-32C of the section number and the content. The first block holds a magic string, the version of
 * the format, the index and the id of the region. A reader of format version n accepts n and n-1.
 */
export function persist(store: Store): PersistedState {
  return persistWith(store, store.restoration);
}

/**
 * Works like `persist`, but leaves out the bookkeeping of past and running restores, which is valid only together with
 * the log of this region.
 */
export function persistForBackup(store: Store): PersistedState {
  return persistWith(store, noRestoration);
}

function persistWith(store: Store, restoration: Restoration): PersistedState {
  const frozen = freeze(store);
  return {
    [Symbol.iterator]: () => pieces(frozen, restoration),
    [Symbol.dispose]: () => frozen[Symbol.dispose](),
  };
}

function* pieces(store: FrozenStore, restoration: Restoration): Generator<Uint8Array> {
  yield block(HEAD, head(store));
  yield* newestTypeBlocks(store);
  const jobs = new JobRowWriter();
  for (const each of sections) yield* rowBlocks(each, store, jobs);
  for (const content of allocationBlocks(store, BLOCK_BYTES)) yield block(ALLOCATIONS, content);
  yield block(INDEXES, indexes(store));
  yield* restorationBlocks(restoration);
  yield block(END, new Uint8Array(0));
}

function* restorationBlocks({ index, indexOffset, uploadId, parts }: Restoration): Generator<Uint8Array> {
  if (index === 0 && uploadId === "") return;
  const writer = new ByteWriter();
  writer.uint(index);
  writer.uint(indexOffset);
  writer.text(uploadId);
  yield block(RESTORATION, writer.finish());
  for (const part of parts) yield block(RESTORE_PART, part);
}

function head({ lastIndex, regionId }: FrozenStore): Uint8Array {
  const writer = new ByteWriter();
  writer.text(MAGIC);
  writer.uint(FORMAT_VERSION);
  writer.uint(lastIndex);
  writer.text(regionId);
  return writer.finish();
}

function indexes(store: FrozenStore): Uint8Array {
  const writer = new ByteWriter();
  const removals = store.nodeRemovals.map(([nodeId, index]) => [REMOVED_NODE + nodeId, index] as const);
  for (const [name, index] of [...store.tableIndexes, ...removals]) {
    writer.text(name);
    writer.uint(index);
  }
  return writer.finish();
}

/** Returns the rows of all tables except the allocations, in binary form. */
export function* rowsOfSections(store: FrozenStore): Generator<{ readonly section: number; readonly row: Uint8Array }> {
  for (const { number, noun, rows } of sections)
    for (const row of rows(store)) yield { section: number, row: encodeBinary(noun, row) };
}

function* rowBlocks({ number, noun, rows }: Section, store: FrozenStore, jobs: JobRowWriter): Generator<Uint8Array> {
  const shared = sharedNumbers.get(number);
  const writer = new ByteWriter();
  for (const row of rows(store)) {
    if (shared === undefined) writer.nested((content) => writeBinary(content, noun, row));
    else jobs.write(writer, row as Job);
    if (writer.length >= BLOCK_BYTES) yield block(shared ?? number, writer.drain());
  }
  if (writer.length > 0) yield block(shared ?? number, writer.finish());
}

/**
 * Creates a store from the pieces of a snapshot file, which may have any length. Returns an error if the file is
 * damaged.
 */
export function restore(file: Iterable<Uint8Array>): Result<Store> {
  const reader = new SnapshotReader();
  for (const piece of file) reader.push(piece);
  return reader.finish();
}

/** Decodes a snapshot while its pieces arrive. After a damaged piece, it ignores the rest and `finish` fails. */
export class SnapshotReader {
  /** The number and the size of the rows that have been read, by the name of their type. */
  readonly sections = new Map<string, { readonly count: number; readonly bytes: number }>();
  readonly #store = new Store();
  readonly #blocks = new BlockReader();
  readonly #allocations = new AllocationDecoder(this.#store);
  readonly #jobs = new JobRowReader();
  #isWhole = false;
  #failed: Result<never> | undefined;

  push(piece: Uint8Array): void {
    this.#attempt(() => {
      for (const each of this.#blocks.push(piece)) this.#read(each);
    });
  }

  finish(): Result<Store> {
    this.#attempt(() => {
      this.#blocks.finish();
      if (!this.#isWhole) throw corrupt("the end is missing");
    });
    return this.#failed ?? ok(this.#store);
  }

  #attempt(read: () => void): void {
    try {
      if (!this.#failed) read();
    } catch (error) {
      if (!(error instanceof FailureError)) throw error;
      const { code, message } = failureOf(error);
      this.#failed = err(code === "not_built" ? code : "corrupt", `snapshot: ${message}`);
    }
  }

  #read({ section: number, content }: Block): void {
    if (this.#isWhole) throw corrupt("bytes follow the end");
    if (this.sections.size === 0 && number !== HEAD) throw corrupt("this is not a snapshot of Drover");
    if (!holdsAllocations(number)) this.#allocations.finish();
    this.#isWhole = number === END;
    if (this.#isWhole) return;
    const [name, count] = this.#readRows(number, new ByteReader(content));
    const before = this.sections.get(name) ?? { count: 0, bytes: 0 };
    this.sections.set(name, { count: before.count + count, bytes: before.bytes + content.length });
  }

  #readRows(number: number, reader: ByteReader): RowsRead {
    const store = this.#store;
    if (number === HEAD) return readHead(store, reader);
    if (number === NEWEST_TYPE) return readNewestType(store, reader);
    if (number === INDEXES) return restoreIndexes(store, reader);
    if (number === RESTORATION || number === RESTORE_PART) return readRestoration(store, number, reader);
    if (holdsAllocations(number)) return ["Allocation", this.#allocations.readBlock(reader)];
    return restoreRows(store, number, reader, this.#jobs);
  }
}

function holdsAllocations(number: number): boolean {
  return number === ALLOCATIONS || number === FULL_ALLOCATIONS;
}

type RowsRead = readonly [type: string, count: number];

function tooNew(message: string): FailureError {
  return new FailureError(failure("not_built", message));
}

function readRestoration(store: Store, number: number, reader: ByteReader): RowsRead {
  store.restoration =
    number === RESTORATION
      ? { index: reader.uint(), indexOffset: reader.uint(), uploadId: reader.text(), parts: [] }
      : { ...store.restoration, parts: [...store.restoration.parts, new Uint8Array(reader.rest())] };
  return ["Restoration", 1];
}

function readHead(store: Store, reader: ByteReader): RowsRead {
  if (reader.text() !== MAGIC) throw corrupt("this is not a snapshot of Drover");
  const version = reader.uint();
  if (version > FORMAT_VERSION)
    throw tooNew(`format version ${version} is newer than this program reads (${FORMAT_VERSION})`);
  store.begin(reader.uint());
  store.bootstrapRegion(reader.text());
  return ["ClusterMetadata", 1];
}

function restoreRows(store: Store, number: number, reader: ByteReader, jobs: JobRowReader): RowsRead {
  const known = sections.find((each) => each.number === number || sharedNumbers.get(each.number) === number);
  if (!known) throw tooNew(`this version of Drover does not know section ${number}`);
  let count = 0;
  for (; !reader.isDone; count++) {
    const row = known.number === number ? orThrow(readBinary(known.noun, reader.part())) : jobs.read(reader);
    known.put(store, row as never);
  }
  return [known.number === JOB_VERSIONS ? "JobVersion" : known.noun.name, count];
}

function restoreIndexes(store: Store, reader: ByteReader): RowsRead {
  let count = 0;
  for (; !reader.isDone; count++) {
    const [name, index] = [reader.text(), reader.uint()];
    if (name.startsWith(REMOVED_NODE)) store.nodeRemovals.note(name.slice(REMOVED_NODE.length), index);
    else store.restoreTableIndex(name as TableName, index);
  }
  return ["Index", count];
}
