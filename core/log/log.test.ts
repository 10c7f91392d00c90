import { describe, expect, it } from "vitest";
import { compiledMemory, plainMemory, Prng, toHex, utf8Encode } from "#core/base";
import {
  collectLog,
  inspectLog,
  type LogBatch,
  LogWriter,
  MUST_REACH_NEVER,
  segmentName,
  SLOTS_NAME,
  spareName,
  SPARES_MAX,
  verifyLog,
} from "#core/log";
import { packEntries, unpackEntries } from "#core/raft";
import { SimulatedDisk } from "#test/sim";

const identity = { clusterId: "c", serverId: "s", incarnation: 1 };
const segmentBytes = 64 * 1024;

function recover(disk: SimulatedDisk, snapshotIndex = 0) {
  const collected = collectLog(disk, identity, snapshotIndex);
  if (!collected.ok) throw new Error(collected.failure.message);
  return collected.value;
}

function open(disk: SimulatedDisk, snapshotIndex = 0): LogWriter {
  return new LogWriter(disk, { identity, segmentBytes }, recover(disk, snapshotIndex).recovery, 0);
}

/** Opens the log with another segment size, which makes the writer begin a new segment. */
function openNewSegment(disk: SimulatedDisk): LogWriter {
  return new LogWriter(disk, { identity, segmentBytes: 4096 }, recover(disk).recovery, 0);
}

function batch(epoch: number, from: number, count: number, extra: Partial<LogBatch> = {}): LogBatch {
  const entries = Array.from({ length: count }, (_, offset) => ({
    index: from + offset,
    term: 1,
    kind: "command" as const,
    data: utf8Encode(`entry ${from + offset}`.padEnd(100, ".")),
  }));
  return {
    epoch,
    truncateAfter: undefined,
    reset: undefined,
    hardState: undefined,
    runs: packEntries(entries),
    ...extra,
  };
}

function append(writer: LogWriter, ...batches: LogBatch[]): void {
  writer.write(batches, 0);
  writer.sync();
}

/** Returns the offset at which the text of an entry lies in a file. */
function offsetOf(disk: SimulatedDisk, name: string, text: string): number {
  const at = Buffer.from(disk.read(name, 0, disk.size(name)!)).indexOf(text);
  if (at < 0) throw new Error(`${text} is not in ${name}`);
  return at;
}

const indexes = (entries: readonly { readonly index: number }[]) => entries.map((entry) => entry.index);

describe("the log", () => {
  it("recovers everything that was synced: kinds, terms, data and the hard state", () => {
    const disk = new SimulatedDisk();
    const writer = open(disk);
    const hardState = { term: 3, vote: "s", mustReach: 0 };
    append(writer, batch(1, 1, 2, { hardState }), batch(2, 3, 1));
    disk.crash(new Prng(1));
    const { recovery, entries } = recover(disk);
    expect(entries.map((entry) => [entry.index, entry.term, entry.kind])).toEqual([
      [1, 1, "command"],
      [2, 1, "command"],
      [3, 1, "command"],
    ]);
    expect(entries[2]!.data).toEqual(unpackEntries(batch(2, 3, 1).runs)[0]!.data);
    expect(recovery.hardState).toMatchObject(hardState);
    expect(recovery.findings).toEqual([]);
  });

  it("never loses synced entries and never invents entries, over 500 crashes", () => {
    for (let seed = 1; seed <= 500; seed++) {
      const random = new Prng(seed);
      const disk = new SimulatedDisk();
      let synced = 0;
      let written = 0;
      for (let start = 0; start < 3; start++) {
        const { recovery, entries } = recover(disk);
        expect(recovery.findings.filter((finding) => finding.type === "damage")).toEqual([]);
        expect(entries.length).toBeGreaterThanOrEqual(synced);
        expect(entries.length).toBeLessThanOrEqual(written);
        expect(indexes(entries)).toEqual(entries.map((_, position) => position + 1));
        synced = entries.length;
        written = synced;
        const writer = new LogWriter(disk, { identity, segmentBytes: 4096 }, recovery, 0);
        for (let round = random.below(8); round > 0; round--) {
          const count = 1 + random.below(10);
          writer.write([batch(round, written + 1, count)], 0);
          written += count;
          if (round === 1 && random.below(2) === 0) break;
          writer.sync();
          synced = written;
        }
        disk.crash(random);
      }
    }
  });

  it("cuts off a torn batch as a whole and reports it", () => {
    const disk = new SimulatedDisk();
    const writer = open(disk);
    append(writer, batch(1, 1, 1));
    writer.write([batch(2, 2, 3)], 0);
    disk.flipBit(segmentName(1), offsetOf(disk, segmentName(1), "entry 3"), 0);
    const { recovery, entries } = recover(disk);
    expect(indexes(entries)).toEqual([1]);
    expect(recovery.findings).toMatchObject([{ type: "torn", sequence: 1 }]);
    expect(recovery.hardState.mustReach).toBe(0);
  });

  it("reports damage if a later record proves that lost entries were synced, and cannot vote without them", () => {
    const disk = new SimulatedDisk();
    const writer = open(disk);
    for (let epoch = 1; epoch <= 5; epoch++) append(writer, batch(epoch, epoch, 1));
    disk.flipBit(segmentName(1), offsetOf(disk, segmentName(1), "entry 3"), 0);
    const { recovery, entries } = recover(disk);
    expect(indexes(entries)).toEqual([1, 2]);
    expect(recovery.findings).toMatchObject([{ type: "damage", sequence: 1 }]);
    expect(recovery.hardState.mustReach).toBe(5);

    const next = open(disk);
    append(next, batch(1, 3, 1));
    const again = recover(disk);
    expect(indexes(again.entries)).toEqual([1, 2, 3]);
    expect(again.recovery.findings).toEqual([]);
    expect(again.recovery.hardState.mustReach).toBe(5);
  });

  it("detects from the slots file that a synced last batch is damaged, even if its marker is gone", () => {
    const disk = new SimulatedDisk();
    const writer = open(disk);
    append(writer, batch(1, 1, 1));
    append(writer, batch(2, 2, 1));
    append(writer, batch(3, 3, 0, { hardState: { term: 2, vote: undefined, mustReach: 0 } }));
    const from = offsetOf(disk, segmentName(1), "entry 2") - 32;
    disk.overwrite(segmentName(1), from, new Uint8Array(4096));
    const { recovery, entries } = recover(disk);
    expect(indexes(entries)).toEqual([1]);
    expect(recovery.findings).toMatchObject([{ type: "damage" }]);
    expect(recovery.hardState).toMatchObject({ term: 2, mustReach: 2 });
  });

  it("keeps the term and the vote when either slot or the log's own record is lost", () => {
    const disk = new SimulatedDisk();
    const writer = open(disk);
    append(writer, batch(1, 1, 0, { hardState: { term: 7, vote: "x", mustReach: 0 } }));
    for (const slot of [0, 1]) {
      const bytes = disk.read(SLOTS_NAME, slot * 4096, 4096);
      disk.overwrite(SLOTS_NAME, slot * 4096, new Uint8Array(4096));
      expect(recover(disk).recovery.hardState).toMatchObject({ term: 7, vote: "x" });
      disk.overwrite(SLOTS_NAME, slot * 4096, bytes);
    }
    disk.overwrite(segmentName(1), 512, new Uint8Array(4096));
    expect(recover(disk).recovery.hardState).toMatchObject({ term: 7, vote: "x" });
  });

  it("never votes again when the segment that was being written is missing", () => {
    const disk = new SimulatedDisk();
    append(open(disk), batch(1, 1, 3));
    disk.lose(segmentName(1));
    const { recovery, entries } = recover(disk);
    expect(entries).toEqual([]);
    expect(recovery.hardState.mustReach).toBe(MUST_REACH_NEVER);
    expect(recovery.findings).toMatchObject([{ type: "damage", sequence: 1 }]);
  });

  it("reports damage when the newest segment is missing together with the slots that name it", () => {
    const disk = new SimulatedDisk();
    append(open(disk), batch(1, 1, 3));
    append(openNewSegment(disk), batch(1, 4, 3));
    disk.lose(segmentName(2));
    disk.lose(SLOTS_NAME);
    const { recovery } = recover(disk);
    expect(recovery.hardState.mustReach).toBe(MUST_REACH_NEVER);
    expect(recovery.findings).toMatchObject([{ type: "damage", message: expect.stringContaining(SLOTS_NAME) }]);
  });

  it("needs no slots if the first start was interrupted before it wrote them", () => {
    const disk = new SimulatedDisk();
    open(disk);
    disk.lose(SLOTS_NAME);
    expect(recover(disk).recovery).toMatchObject({ findings: [], hardState: { mustReach: 0 } });
  });

  it("truncates, resets after a snapshot, and continues over several segments", () => {
    const disk = new SimulatedDisk();
    const writer = new LogWriter(disk, { identity, segmentBytes: 4096 }, recover(disk).recovery, 0);
    for (let epoch = 1; epoch <= 30; epoch++) append(writer, batch(epoch, epoch * 2 - 1, 2));
    append(writer, batch(31, 41, 1, { truncateAfter: 40 }));
    expect(indexes(recover(disk).entries)).toEqual(Array.from({ length: 41 }, (_, position) => position + 1));
    append(writer, batch(32, 101, 1, { reset: { index: 100, term: 1 } }));
    expect(indexes(recover(disk, 100).entries)).toEqual([101]);
    expect(recover(disk, 100).recovery.baseIndex).toBe(100);
    expect(recover(disk, 100).recovery.segments.length).toBeGreaterThan(2);
  });

  it.each([0, 2])("reports damage if a snapshot from the leader is lost and %i entries follow it", (count) => {
    const disk = new SimulatedDisk();
    append(open(disk), batch(1, 1, 20));
    append(open(disk), batch(1, 101, count, { reset: { index: 100, term: 1 } }));
    const hardState = { mustReach: 100 + count };
    expect(recover(disk, 10)).toMatchObject({ entries: [], recovery: { hardState, findings: [{ type: "damage" }] } });
    append(open(disk, 10), batch(1, 11, 1));
    expect(recover(disk, 10)).toMatchObject({ entries: [{ index: 11 }], recovery: { hardState, findings: [] } });
  });

  it("continues with another segment size, and does not recycle files that are too short", () => {
    const disk = new SimulatedDisk();
    append(new LogWriter(disk, { identity, segmentBytes: 4096 }, recover(disk).recovery, 0), batch(1, 1, 2));
    const writer = open(disk);
    append(writer, batch(1, 3, 1));
    writer.release(3);
    writer.prepare();
    expect(disk.size(spareName(0))).toBe(segmentBytes);
    expect(indexes(recover(disk, 2).entries)).toEqual([3]);
  });

  it("recycles released segments without ever reading their old records as new ones", () => {
    const disk = new SimulatedDisk();
    let writer = new LogWriter(disk, { identity, segmentBytes: 4096 }, recover(disk).recovery, 0);
    let index = 0;
    for (let epoch = 1; epoch <= 200; epoch++) {
      append(writer, batch(epoch, index + 1, 2));
      index += 2;
      if (epoch % 20 === 0) writer.release(index - 30);
      if (epoch % 50 === 0) {
        disk.crash(new Prng(epoch));
        const { recovery, entries } = recover(disk, index - 20);
        expect(recovery.findings).toEqual([]);
        expect(entries.at(-1)?.index).toBe(index);
        writer = new LogWriter(disk, { identity, segmentBytes: 4096 }, recovery, 0);
      }
    }
    expect(disk.list().length).toBeLessThan(12);
  });

  it("writes the same bytes with compiled and plain checksums, and with early and late markers", () => {
    const images = [
      { memory: compiledMemory, marksAtOnce: false },
      { memory: compiledMemory, marksAtOnce: true },
      { memory: (bytes: number) => plainMemory(new Uint8Array(bytes)), marksAtOnce: false },
    ].map(({ memory, marksAtOnce }) => {
      const disk = new SimulatedDisk();
      const writer = new LogWriter(disk, { identity, segmentBytes, memory }, recover(disk).recovery, 0);
      for (let epoch = 1; epoch <= 40; epoch++) {
        append(writer, batch(epoch, 1 + 20 * (epoch - 1), 20));
        if (marksAtOnce) writer.mark();
      }
      writer.mark();
      return disk.list().map((name) => [name, toHex(disk.read(name, 0, segmentBytes))]);
    });
    expect(images[0]!.length).toBeGreaterThan(2);
    expect(images[1]).toEqual(images[0]);
    expect(images[2]).toEqual(images[0]);
  });

  it("writes the marker of a batch together with the next batch", () => {
    const disk = new SimulatedDisk();
    const writer = open(disk);
    const operations: string[] = [];
    disk.onOperation = (operation) => operations.push(operation);
    append(writer, batch(1, 1, 2));
    append(writer, batch(2, 3, 2));
    expect(operations).toEqual(["write", "sync", "write", "sync"]);
    writer.mark();
    expect(operations).toHaveLength(5);
    expect(indexes(recover(disk).entries)).toEqual([1, 2, 3, 4]);
  });

  it("keeps a few released segments for reuse and removes the others", () => {
    const disk = new SimulatedDisk();
    const writer = open(disk);
    let index = 1;
    for (let epoch = 1; epoch <= 200; epoch++, index += 20) append(writer, batch(epoch, index, 20));
    const before = disk.list().length;
    writer.release(index);
    const spares = disk.list().filter((name) => name.startsWith("spare"));
    expect(spares).toEqual(Array.from({ length: SPARES_MAX }, (_, number) => spareName(number)).sort());
    expect(disk.list().length).toBeLessThan(before);
    const zeros: string[] = [];
    disk.onOperation = (operation, name, growth) => growth > 0 && zeros.push(`${operation} ${name}`);
    for (let epoch = 201; epoch <= 280; epoch++, index += 20) append(writer, batch(epoch, index, 20));
    expect(zeros).toEqual([]);
    expect(recover(disk, index - 1).entries.at(-1)?.index).toBe(index - 1);
  });

  it("refuses the log of another server", () => {
    const disk = new SimulatedDisk();
    append(open(disk), batch(1, 1, 1));
    expect(collectLog(disk, { ...identity, serverId: "other" }, 0)).toMatchObject({
      ok: false,
      failure: { code: "corrupt", message: expect.stringContaining("belongs to server s") },
    });
  });
});

describe("a restart", () => {
  const segmentsOf = (disk: SimulatedDisk) => disk.list().filter((name) => /^\d/.test(name));

  it("continues an intact segment, and needs no free space for that", () => {
    const disk = new SimulatedDisk();
    open(disk);
    disk.onOperation = (_operation, name, growth) => expect([name, growth]).toEqual([name, 0]);
    for (let index = 1; index <= 6; index++) {
      open(disk);
      const writer = open(disk);
      append(writer, batch(1, index, 1));
      if (index % 2 === 0) writer.mark();
    }
    expect(segmentsOf(disk)).toEqual([segmentName(1)]);
    expect(indexes(recover(disk).entries)).toEqual([1, 2, 3, 4, 5, 6]);
  });

  it("begins one new segment after a torn write, and leaves the torn one as it is", () => {
    const disk = new SimulatedDisk();
    open(disk).write([batch(1, 1, 3)], 0);
    disk.flipBit(segmentName(1), offsetOf(disk, segmentName(1), "entry 2"), 0);
    const torn = toHex(disk.read(segmentName(1), 0, segmentBytes));
    for (const index of [1, 2]) append(open(disk), batch(1, index, 1));
    expect(segmentsOf(disk)).toEqual([segmentName(1), segmentName(2)]);
    expect(toHex(disk.read(segmentName(1), 0, segmentBytes))).toBe(torn);
  });

  it("records the end that it found, so that the loss of the last batch counts as damage", () => {
    const disk = new SimulatedDisk();
    open(disk).write([batch(1, 1, 3)], 0);
    open(disk);
    disk.crash(new Prng(1));
    disk.flipBit(segmentName(1), offsetOf(disk, segmentName(1), "entry 2"), 0);
    expect(recover(disk).recovery).toMatchObject({ findings: [{ type: "damage" }], hardState: { mustReach: 3 } });
  });

  it("does not continue a file that has lost its unused end", () => {
    const disk = new SimulatedDisk();
    append(open(disk), batch(1, 1, 1));
    disk.truncate(segmentName(1), 4096);
    expect(open(disk).segmentCount).toBe(2);
  });
});

describe("a missing end of the log", () => {
  /** Writes ten entries, each in its own batch. After entry `noted`, the writer records the log's end in a slot. */
  function written(noted = 10): { disk: SimulatedDisk; endOf: (index: number) => number } {
    const disk = new SimulatedDisk();
    const writer = open(disk);
    const ends = [512];
    for (let epoch = 1; epoch <= 10; epoch++) {
      append(writer, batch(epoch, epoch, 1));
      ends.push(writer.durable.offset);
      if (epoch === noted) writer.note();
    }
    return { disk, endOf: (index) => ends[index]! };
  }

  it.each([
    ["between two batches", 0, 0],
    ["after the marker of a batch", 60, 48],
  ])("is damage when the segment that was written last was cut off %s", (_, further, intact) => {
    const { disk, endOf } = written(0);
    disk.truncate(segmentName(1), endOf(6) + further);
    const { recovery, entries } = recover(disk);
    expect(indexes(entries)).toEqual([1, 2, 3, 4, 5, 6]);
    expect(recovery.findings).toMatchObject([{ type: "damage", sequence: 1, offset: endOf(6) + intact }]);
    expect(recovery.hardState.mustReach).toBe(MUST_REACH_NEVER);
    const why = expect.stringMatching(/the file was cut off.*Entries after 6, if there were any, are lost$/);
    expect(verifyLog(disk, 0)).toMatchObject({ ok: true, value: { verdict: 3, why } });
  });

  it("is not damage when only unused space was cut off", () => {
    const { disk, endOf } = written();
    disk.truncate(segmentName(1), endOf(10) + 1024);
    expect(recover(disk).recovery.findings).toEqual([]);
  });

  it("is damage when the file has its full length but contains less than the slots file records", () => {
    const { disk, endOf } = written();
    disk.overwrite(segmentName(1), endOf(6), new Uint8Array(8192));
    const { recovery, entries } = recover(disk);
    expect(indexes(entries)).toEqual([1, 2, 3, 4, 5, 6]);
    expect(recovery.findings).toMatchObject([{ type: "damage", sequence: 1, offset: endOf(6) }]);
    expect(recovery.hardState.mustReach).toBe(10);
    const why = expect.stringMatching(/Entries 7 to 10 were acknowledged and cannot be read$/);
    expect(verifyLog(disk, 0)).toMatchObject({
      ok: true,
      value: { why, advice: expect.stringContaining("-after 6 ") },
    });
  });

  it("is damage when a snapshot contains later entries than the log", () => {
    const { disk } = written();
    const why = expect.stringContaining("the log ends at entry 10, though a snapshot holds entries up to 12");
    expect(verifyLog(disk, 12)).toMatchObject({ ok: true, value: { verdict: 3, why } });
  });

  it("is damage when the next segment's header says that the segment was longer", () => {
    const { disk, endOf } = written();
    openNewSegment(disk);
    disk.truncate(segmentName(1), endOf(6));
    const { recovery, entries } = recover(disk);
    expect(indexes(entries)).toEqual([1, 2, 3, 4, 5, 6]);
    expect(recovery.findings).toMatchObject([{ type: "damage", sequence: 1, offset: endOf(6) }]);
    expect(recovery.hardState.mustReach).toBe(10);
  });
});

describe("damage that a snapshot covers", () => {
  it("loses nothing, and the log begins after the damage", () => {
    const disk = new SimulatedDisk();
    const writer = open(disk);
    for (let epoch = 1; epoch <= 10; epoch++) append(writer, batch(epoch, epoch, 1));
    disk.flipBit(segmentName(1), offsetOf(disk, segmentName(1), "entry 3"), 0);
    const { recovery, entries } = recover(disk, 5);
    expect(indexes(entries)).toEqual([4, 5, 6, 7, 8, 9, 10]);
    expect(recovery.findings).toMatchObject([{ type: "covered", sequence: 1 }]);
    expect(recovery.hardState.mustReach).toBe(0);
    expect(verifyLog(disk, 5)).toMatchObject({ ok: true, value: { verdict: 2, mayVote: true } });
    expect(recover(disk, 3).recovery.findings).toMatchObject([{ type: "covered" }]);
    expect(recover(disk, 2).recovery.findings).toMatchObject([{ type: "damage" }]);
  });

  it("loses nothing even if it hit the rest of an earlier segment", () => {
    const disk = new SimulatedDisk();
    for (let epoch = 1, writer = open(disk); epoch <= 5; epoch++) append(writer, batch(epoch, epoch, 1));
    append(openNewSegment(disk), batch(1, 6, 1));
    disk.overwrite(segmentName(1), offsetOf(disk, segmentName(1), "entry 4"), new Uint8Array(4096));
    expect(indexes(recover(disk, 5).entries)).toEqual([6]);
    expect(indexes(recover(disk, 4).entries)).toEqual([1, 2, 3]);
  });
});

describe("inspection", () => {
  it("lists the records that match the filter, and says that the server may vote", () => {
    const disk = new SimulatedDisk();
    const writer = open(disk);
    append(writer, batch(1, 1, 3, { hardState: { term: 1, vote: undefined, mustReach: 0 } }));
    append(writer, batch(2, 4, 2));
    const seen: string[] = [];
    inspectLog(disk, { from: 2, to: 4 }, (record) =>
      seen.push(record.type === "entry" ? `entry ${record.index}` : record.type),
    );
    expect(seen).toEqual(["segment", "hard-state", "entry 2", "entry 3", "entry 4"]);
    expect(verifyLog(disk, 0)).toMatchObject({ ok: true, value: { verdict: 0, mayVote: true, serverId: "s" } });
  });

  it("distinguishes a torn tail from damage by the exit code of -verify", () => {
    const disk = new SimulatedDisk();
    const writer = open(disk);
    append(writer, batch(1, 1, 1));
    append(writer, batch(2, 2, 1));
    writer.write([batch(3, 3, 1)], 0);
    disk.flipBit(segmentName(1), offsetOf(disk, segmentName(1), "entry 3"), 0);
    expect(verifyLog(disk, 0)).toMatchObject({ ok: true, value: { verdict: 2, mayVote: true } });
    disk.flipBit(segmentName(1), offsetOf(disk, segmentName(1), "entry 1"), 0);
    const verified = verifyLog(disk, 0);
    expect(verified).toMatchObject({ ok: true, value: { verdict: 3, mayVote: false } });
    if (verified.ok) expect(verified.value.advice).toContain("accept-loss -after 0 ");
  });
});

it("reading 2,000 mutated logs neither throws nor yields an entry that was never written", () => {
  const disk = new SimulatedDisk();
  const writer = new LogWriter(disk, { identity, segmentBytes: 4096 }, recover(disk).recovery, 0);
  for (let epoch = 1; epoch <= 12; epoch++) append(writer, batch(epoch, epoch * 2 - 1, 2));
  const names = disk.list();
  const originals = names.map((name) => disk.read(name, 0, disk.size(name)!));
  const texts = new Set(Array.from({ length: 24 }, (_, at) => unpackEntries(batch(1, at + 1, 1).runs)[0]!.data.join()));
  const random = new Prng(5);
  for (let round = 0; round < 2_000; round++) {
    for (let flips = 1 + random.below(4); flips > 0; flips--) {
      const name = names[random.below(names.length)]!;
      if (random.below(4) > 0) disk.flipBit(name, random.below(disk.size(name)!), random.below(8));
      else disk.overwrite(name, random.below(disk.size(name)!), random.bytes(1 + random.below(64)));
    }
    const collected = collectLog(disk, identity, 0);
    if (collected.ok)
      collected.value.entries.forEach((entry, position) => {
        expect(entry.index).toBe(collected.value.recovery.baseIndex + position + 1);
        expect(texts.has(entry.data.join())).toBe(true);
      });
    names.forEach((name, position) => disk.overwrite(name, 0, originals[position]!));
  }
});
