import fc from "fast-check";
import { expect, test } from "vitest";
import { concatBytes } from "#core/base";
import { type Entry, ENTRY_BYTES_MAX, ENTRY_OVERHEAD_BYTES } from "./entry.ts";
import { EntryLog } from "./entry-log.ts";
import { packData, packEntries, readRuns, unpackEntries } from "./entry-run.ts";

/** Lists of entries whose terms and kinds change now and then. The terms need more than 32 bits. */
const entryLists = fc.array(fc.tuple(fc.nat(5), fc.uint8Array()), { minLength: 1, maxLength: 40 }).map((drawn) => {
  let term = 2 ** 32 - 2;
  return drawn.map(([roll, data], at): Entry => {
    if (roll === 0) term++;
    return { index: at + 1, term, kind: roll === 1 ? "noop" : "command", data };
  });
});

function logOf(entries: readonly Entry[]): EntryLog {
  const log = new EntryLog(0, 0);
  for (const run of packEntries(entries)) log.append(run);
  return log;
}

test("packed entries can be read again, unless their last byte is missing", () => {
  fc.assert(
    fc.property(entryLists, (entries) => {
      const bytes = concatBytes(packEntries(entries).map((run) => run.bytes));
      expect(unpackEntries(readRuns(bytes, 1) ?? [])).toEqual(entries);
      expect(readRuns(bytes.subarray(0, -1), 1)).toBeUndefined();
    }),
  );
});

test("no run is longer than the largest entry, and a larger entry is refused", () => {
  const payloads = [ENTRY_BYTES_MAX, 0, ENTRY_BYTES_MAX / 2, ENTRY_BYTES_MAX / 2].map((size) => new Uint8Array(size));
  const runs = packData({ index: 1, term: 1, kind: "command" }, payloads);
  const bytes = concatBytes(runs.map((run) => run.bytes));
  expect(runs.map((run) => run.count)).toEqual([1, 2, 1]);
  expect(readRuns(bytes, 1)?.map((run) => run.firstIndex)).toEqual([1, 2, 4]);
  const longer = bytes.subarray(0, runs[0]!.bytes.length + 1);
  new DataView(longer.buffer).setUint32(9, ENTRY_BYTES_MAX + 1, true);
  expect(readRuns(longer, 1)).toBeUndefined();
});

test("the log can be cut and released in the middle of a run", () => {
  fc.assert(
    fc.property(entryLists, fc.nat(), fc.nat(), (entries, cutRoll, releaseRoll) => {
      const log = logOf(entries);
      const last = cutRoll % entries.length;
      const base = releaseRoll % (last + 1);
      log.truncateAfter(last);
      log.takeApplied(1, base);
      log.releaseTo(base);
      expect([log.lastIndex, log.appliedBytes]).toEqual([last, 0]);
      expect(unpackEntries(log.slice(base + 1, last))).toEqual(entries.slice(base, last));
      const terms = entries.map(({ index, term }) => (index >= base && index <= last ? term : undefined));
      expect(entries.map(({ index }) => log.termAt(index))).toEqual(terms);
    }),
  );
});

test("a batch has as many entries as fit, but at least one", () => {
  fc.assert(
    fc.property(entryLists, fc.nat(5), fc.nat(200), (entries, skipped, bytesMax) => {
      let bytes = 0;
      const fits = ({ data }: Entry, at: number) =>
        (bytes += data.length + ENTRY_OVERHEAD_BYTES) <= bytesMax || at === 0;
      expect(unpackEntries(logOf(entries).batch(skipped + 1, bytesMax))).toEqual(entries.slice(skipped).filter(fits));
    }),
  );
});
