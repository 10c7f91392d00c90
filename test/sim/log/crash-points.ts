import { Prng, type Random } from "#core/base";
import { collectLog, type LogBatch, LogWriter, segmentName } from "#core/log";
import { type Entry, packEntries, unpackEntries } from "#core/raft";
import { DiskFault, SimulatedDisk } from "../disk.ts";

/** The result of a run over all crash points. */
export interface CrashPointResult {
  readonly points: number;
  readonly violation: string | undefined;
}

const identity = { clusterId: "cluster", serverId: "s1", incarnation: 1 };
const SEGMENT_BYTES = 4 * 1024;

/**
 * Random sources for `SimulatedDisk.crash`. They decide which unsynced changes survive a power failure: none, only the
 * changes to file names, or a random part.
 */
const survivals: readonly (() => Random)[] = [
  () => ({ below: () => 0, fraction: () => 0, bytes: (length) => new Uint8Array(length) }),
  () => ({ below: (bound) => bound - 1, fraction: () => 0, bytes: (length) => new Uint8Array(length) }),
  ...Array.from({ length: 4 }, (_, number) => () => new Prng(number + 1)),
];

/** The state that the log has confirmed, and the batch that was being written when the power failed. */
class Expectation {
  entries: readonly Entry[] = [];
  term = 0;
  /** The log must still contain all entries from this index on. */
  releasedBefore = 0;
  pending: LogBatch | undefined = undefined;

  confirm(): void {
    if (this.pending !== undefined) this.entries = after(this.entries, this.pending);
    this.term = this.pending?.hardState?.term ?? this.term;
    this.pending = undefined;
  }
}

function after(entries: readonly Entry[], batch: LogBatch): Entry[] {
  const kept = entries.filter((entry) => batch.truncateAfter === undefined || entry.index <= batch.truncateAfter);
  return [...kept, ...unpackEntries(batch.runs)];
}

/**
 * Performs typical operations on a small log: votes, appends, truncations, releases and the preparation of segments.
 */
function work(disk: SimulatedDisk, expected: Expectation): void {
  const writer = open(disk);
  let [index, term] = [0, 1];
  for (let turn = 1; turn <= 40; turn++) {
    const changesTerm = turn % 7 === 1;
    if (changesTerm) term++;
    const cut = turn % 11 === 0 ? index - 2 : undefined;
    index = cut ?? index;
    const entries = Array.from({ length: 1 + (turn % 3) }, (_, offset) => entryAt(index + 1 + offset, term));
    index += entries.length;
    const hardState = changesTerm ? { term, vote: "s1", mustReach: 0 } : undefined;
    const batch: LogBatch = {
      epoch: turn,
      truncateAfter: cut,
      reset: undefined,
      hardState,
      runs: packEntries(entries),
    };
    expected.pending = batch;
    writer.write([batch], 0);
    writer.sync();
    expected.confirm();
    if (turn % 3 === 0) writer.note();
    if (turn % 4 === 0) writer.prepare();
    if (turn % 10 !== 0) continue;
    expected.releasedBefore = index - 15;
    writer.release(index - 15);
  }
}

function entryAt(index: number, term: number): Entry {
  return { index, term, kind: "command", data: new Uint8Array(40).fill(index % 251) };
}

function open(disk: SimulatedDisk): LogWriter {
  const collected = collectLog(disk, identity, 0);
  if (!collected.ok) throw new Error(collected.failure.message);
  return new LogWriter(disk, { identity, segmentBytes: SEGMENT_BYTES }, collected.value.recovery, 0);
}

/**
 * Simulates a power failure before every single disk operation, in several ways. Everything that was confirmed must
 * still be there afterwards.
 */
export function runCrashPoints(): CrashPointResult {
  const atWork = runWorkPoints();
  if (atWork.violation !== undefined) return atWork;
  const afterKill = runRestartPoints();
  if (afterKill.violation !== undefined) return afterKill;
  const afterLoss = runLossPoints();
  return { ...afterLoss, points: atWork.points + afterKill.points + afterLoss.points };
}

/** The number of operations that it takes to create a log and to begin its second segment. */
const FIRST_OPERATIONS = 75;

/**
 * Kills the process at each of its first operations. The next process appends to what it finds, some of which is only
 * in the cache, and then the power fails.
 */
function runRestartPoints(): CrashPointResult {
  let points = 0;
  for (const survival of survivals)
    for (let at = 1; at <= FIRST_OPERATIONS; at++) {
      const disk = new SimulatedDisk();
      const expected = new Expectation();
      failsAt(disk, expected, at);
      disk.kill();
      const writer = open(disk);
      const { index } = writer.durable;
      if (index > expected.entries.length) expected.confirm();
      const entries = [entryAt(index + 1, 2)];
      expected.pending = {
        epoch: 1,
        truncateAfter: undefined,
        reset: undefined,
        hardState: undefined,
        runs: packEntries(entries),
      };
      writer.write([expected.pending], 0);
      writer.sync();
      expected.confirm();
      points++;
      disk.crash(survival());
      const problem = compare(disk, expected);
      if (problem !== undefined) return { points, violation: `restart before operation ${at}: ${problem}` };
    }
  return { points, violation: undefined };
}

function runWorkPoints(): CrashPointResult {
  let points = 0;
  for (const survival of survivals)
    for (let at = 1; ; at++) {
      const disk = new SimulatedDisk();
      const expected = new Expectation();
      if (!failsAt(disk, expected, at)) break;
      points++;
      disk.crash(survival());
      const problem = compare(disk, expected);
      if (problem !== undefined) return { points, violation: `power failure before operation ${at}: ${problem}` };
    }
  return { points, violation: undefined };
}

const LOST_INDEX = 30;

/**
 * Creates a log that has lost acknowledged entries, and then writes these entries again, as a leader would send them.
 */
function recoverLoss(disk: SimulatedDisk, markReady: () => void): void {
  const entries = (from: number) => Array.from({ length: LOST_INDEX - from + 1 }, (_, at) => entryAt(from + at, 1));
  const batch = { epoch: 1, truncateAfter: undefined, reset: undefined, hardState: undefined };
  const before = open(disk);
  for (const part of [[entryAt(1, 1)], entries(2)]) {
    before.write([{ ...batch, runs: packEntries(part) }], 0);
    before.sync();
  }
  before.mark();
  disk.flipBit(segmentName(1), before.durable.offset - 20, 0);
  const after = open(disk);
  markReady();
  after.write([{ ...batch, hardState: { term: 1, vote: undefined, mustReach: 0 }, runs: packEntries(entries(2)) }], 0);
  after.sync();
}

/**
 * Simulates power failures while the lost entries are being written again. After each failure, the server must be
 * barred from voting unless its log has all of these entries.
 */
function runLossPoints(): CrashPointResult {
  let points = 0;
  for (const survival of survivals)
    for (let at = 1; ; at++) {
      const disk = new SimulatedDisk();
      if (!isCutOffAt(disk, at)) break;
      points++;
      disk.crash(survival());
      const collected = collectLog(disk, identity, 0);
      if (!collected.ok) return { points, violation: collected.failure.message };
      const { end, hardState } = collected.value.recovery;
      if (end.index < LOST_INDEX && hardState.mustReach < LOST_INDEX)
        return { points, violation: `power failure before operation ${at}: votes with entries up to ${end.index}` };
    }
  return { points, violation: undefined };
}

function isCutOffAt(disk: SimulatedDisk, at: number): boolean {
  let count = 0;
  try {
    recoverLoss(disk, () => {
      disk.onOperation = (operation) => {
        if (operation !== "read" && ++count === at) throw new DiskFault("EIO");
      };
    });
    return false;
  } catch (error) {
    if (error instanceof DiskFault) return true;
    throw error;
  }
}

/**
 * Runs the operations with a failure at operation number `at`. Returns false if there are fewer operations than that.
 */
function failsAt(disk: SimulatedDisk, expected: Expectation, at: number): boolean {
  let count = 0;
  disk.onOperation = (operation) => {
    if (operation !== "read" && ++count === at) throw new DiskFault("EIO");
  };
  try {
    work(disk, expected);
    return false;
  } catch (error) {
    if (error instanceof DiskFault) return true;
    throw error;
  }
}

function compare(disk: SimulatedDisk, expected: Expectation): string | undefined {
  const collected = collectLog(disk, identity, Math.max(0, expected.releasedBefore - 1));
  if (!collected.ok) return collected.failure.message;
  const { recovery, entries } = collected.value;
  const damage = recovery.findings.find((finding) => finding.type === "damage");
  if (damage !== undefined) return `called damage: ${damage.message}`;
  if (recovery.hardState.mustReach > 0) return "may not vote";
  if (recovery.hardState.term < expected.term) return `term ${expected.term} came back as ${recovery.hardState.term}`;
  const isKept = holds(entries, expected.entries, expected.releasedBefore);
  const { pending } = expected;
  const isTaken = pending !== undefined && holds(entries, after(expected.entries, pending), expected.releasedBefore);
  return isKept || isTaken ? undefined : `${describe(entries)} came back of ${describe(expected.entries)}`;
}

/** Whether the log contains exactly the wanted entries from this index on. */
function holds(found: readonly Entry[], wanted: readonly Entry[], from: number): boolean {
  const kept = wanted.filter((entry) => entry.index >= from);
  const last = found.filter((entry) => entry.index >= from);
  return (
    kept.length === last.length &&
    kept.every((entry, position) => {
      const other = last[position] as Entry;
      return other.index === entry.index && other.term === entry.term && other.data.join() === entry.data.join();
    })
  );
}

function describe(entries: readonly Entry[]): string {
  return `entries ${entries[0]?.index ?? 0} to ${entries.at(-1)?.index ?? 0}`;
}
