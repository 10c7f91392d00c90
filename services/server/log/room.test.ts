import { describe, expect, it } from "vitest";
import { collectLog, type LogBatch, LogWriter } from "#core/log";
import { packEntries } from "#core/raft";
import { SimulatedDisk } from "#test/sim";
import { Room } from "./room.ts";

const identity = { clusterId: "c", serverId: "s", incarnation: 1 };
const segmentBytes = 8192;

/** A log on a disk whose free space is set by the test. Writes that would need more space fail. */
class SmallDisk {
  readonly disk = new SimulatedDisk();
  readonly writer: LogWriter;
  readonly room: Room;
  readonly reports: boolean[] = [];
  freeBytes = 1_000_000;
  /** Simulates a quota, which does not show in the free space. */
  hasQuota = false;
  #index = 0;

  constructor() {
    const collected = collectLog(this.disk, identity, 0);
    if (!collected.ok) throw new Error(collected.failure.message);
    this.writer = new LogWriter(this.disk, { identity, segmentBytes }, collected.value.recovery, 0);
    const report = (isLow: boolean) => this.reports.push(isLow);
    this.room = new Room(this.disk, () => this.freeBytes, this.writer, segmentBytes, report);
    this.disk.onOperation = (operation, _name, growth) => {
      if (operation === "write" && growth > 0 && (this.hasQuota || growth > this.freeBytes))
        throw Object.assign(new Error("the disk is full"), { code: "ENOSPC" });
    };
  }

  /** Writes entries of 1 KiB until one is refused, but no more than `most`. Returns how many were written. */
  write(most: number): number {
    for (let count = 0; count < most; count++) {
      const batch = this.#next();
      if (!this.room.admits([batch])) return count;
      this.writer.write([batch], 0);
      this.writer.sync();
      this.#index++;
    }
    return most;
  }

  #next(): LogBatch {
    const entry = { index: this.#index + 1, term: 1, kind: "command" as const, data: new Uint8Array(1024) };
    return {
      epoch: entry.index,
      truncateAfter: undefined,
      reset: undefined,
      hardState: undefined,
      runs: packEntries([entry]),
    };
  }
}

describe("a disk that fills up", () => {
  it.each([
    ["when no space is free", { freeBytes: 100 }, { freeBytes: 1e6 }],
    ["when a quota is used up", { hasQuota: true }, { hasQuota: false }],
  ])("is reported once %s; the current segment still accepts writes, and later ones wait", (_, full, empty) => {
    const small = new SmallDisk();
    small.room.prepare();
    expect(small.write(10)).toBe(10);
    Object.assign(small, full);
    small.room.prepare();
    small.room.prepare();
    expect(small.reports).toEqual([true]);
    expect(small.write(100)).toBeGreaterThan(0);
    expect(small.write(1)).toBe(0);
    expect(small.disk.list().filter((name) => name.startsWith("spare"))).toEqual([]);
    Object.assign(small, empty);
    expect(small.write(10)).toBe(10);
    expect(small.reports).toEqual([true, false]);
    const read = collectLog(small.disk, identity, 0);
    expect(read).toMatchObject({ ok: true, value: { recovery: { findings: [] } } });
  });
});
