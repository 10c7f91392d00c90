import { describe, expect, it } from "vitest";
import { utf8Encode } from "#core/base";
import { collectLog, lossOf, LogWriter, segmentName, verifyLog } from "#core/log";
import { packEntries } from "#core/raft";
import { SimulatedDisk } from "#test/sim";

const identity = { clusterId: "c", serverId: "s", incarnation: 1 };
const SEGMENT = segmentName(1);
const ENTRIES = 3;

function recover(disk: SimulatedDisk) {
  const collected = collectLog(disk, identity, 0);
  if (!collected.ok) throw new Error(collected.failure.message);
  return collected.value;
}

function writtenLog(): SimulatedDisk {
  const disk = new SimulatedDisk();
  const writer = new LogWriter(disk, { identity, segmentBytes: 4096 }, recover(disk).recovery, 0);
  for (let index = 1; index <= ENTRIES; index++) {
    const runs = packEntries([{ index, term: 1, kind: "command", data: utf8Encode(`entry ${index}`) }]);
    writer.write([{ epoch: index, truncateAfter: undefined, reset: undefined, hardState: undefined, runs }], 0);
    writer.sync();
    writer.mark();
    writer.note();
  }
  return disk;
}

describe("the verification of a log agrees with the start of its server", () => {
  const writtenBytes = writtenLog().read(SEGMENT, 0, 4096).findLastIndex(Boolean) + 1;

  it.each([
    ["any byte changes", (disk: SimulatedDisk, offset: number) => disk.flipBit(SEGMENT, offset, offset % 8)],
    ["the file is cut off at any byte", (disk: SimulatedDisk, offset: number) => disk.truncate(SEGMENT, offset)],
  ])("if %s, and names the place of a loss", (_, damage) => {
    for (let offset = 0; offset < writtenBytes; offset++) {
      const disk = writtenLog();
      damage(disk, offset);
      const { recovery, entries } = recover(disk);
      const loss = lossOf(recovery, 0);
      if (loss) expect(loss.message, `offset ${offset}`).toMatch(/^000000000001\.wal at offset \d+: /);
      else expect(entries, `offset ${offset}`).toHaveLength(ENTRIES);
      const value = loss ? { verdict: 3, why: loss.message } : { mayVote: true };
      expect(verifyLog(disk, 0, "raft", identity), `offset ${offset}`).toMatchObject({ ok: true, value });
    }
  });

  it("if the only segment is missing", () => {
    const disk = writtenLog();
    disk.lose(SEGMENT);
    const value = { verdict: 3, why: lossOf(recover(disk).recovery, 0)?.message };
    expect(verifyLog(disk, 0, "raft", identity)).toMatchObject({ ok: true, value });
  });

  it("if the only header is damaged and the identity of the server is unknown", () => {
    const disk = writtenLog();
    disk.flipBit(SEGMENT, 20, 0);
    const value = { verdict: 3, why: lossOf(recover(disk).recovery, 0)?.message };
    expect(verifyLog(disk, 0)).toMatchObject({ ok: true, value });
  });
});

it("does not call a folder without a log clean", () => {
  expect(verifyLog(new SimulatedDisk(), 0, "raft", identity)).toMatchObject({ failure: { code: "not_found" } });
});
