import { describe, expect, it } from "vitest";
import { err, type Logger, ok, type Result } from "#core/base";
import { configurationOf, type SnapshotDescription } from "#core/raft";
import type { SnapshotFile } from "#server/snapshot";
import { ManualTime } from "#test/clients";
import { Snapshots } from "./snapshots.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const configuration = configurationOf([]);

/** A disk on which a write ends when the test says so. */
class HeldDisk {
  readonly writes: { readonly index: number; end(result: Result<SnapshotFile>): void }[] = [];

  write({ index }: { readonly index: number }, _pieces: unknown, signal: AbortSignal): Promise<Result<SnapshotFile>> {
    if (this.writes.length === 0)
      signal.addEventListener("abort", () => this.writes.at(-1)?.end(err("cancelled", "aborted")));
    return new Promise((end) => this.writes.push({ index, end }));
  }
}

function open(latestBytes = 0, snapshotIntervalMs = 0) {
  const disk = new HeldDisk();
  const time = new ManualTime();
  const lines: string[] = [];
  const logger: Logger = { log: (level, message) => void lines.push(`${level} ${message}`), child: () => logger };
  const saved: SnapshotDescription[] = [];
  const state = { index: 0, frozen: 0 };
  const freeze = () => {
    state.frozen++;
    const release = (): void => void state.frozen--;
    return {
      head: { index: state.index, term: 1, configuration },
      state: { *[Symbol.iterator]() {}, [Symbol.dispose]: release },
    };
  };
  const ports = { snapshots: disk, timers: time, logger, freeze, saved: (one: SnapshotDescription) => saved.push(one) };
  const latest = { id: "", index: 0, term: 1, configuration, bytes: latestBytes, hash: "" };
  const snapshots = new Snapshots(ports, { snapshotThreshold: 100, snapshotIntervalMs }, latest);
  /** Applies entries until a snapshot begins, and returns how many it took. */
  const entriesUntilNext = (bytes: number): number => {
    const [from, begun] = [state.index, disk.writes.length];
    while (disk.writes.length === begun && state.index - from < 1_000_000) {
      state.index++;
      snapshots.applied(bytes);
    }
    return state.index - from;
  };
  const end = async (result: Result<SnapshotFile>): Promise<void> => {
    disk.writes.at(-1)?.end(result);
    await time.pass(0);
  };
  return { disk, time, lines, saved, state, snapshots, entriesUntilNext, end };
}

const file = (bytes: number): Result<SnapshotFile> => ok({ file: "f", bytes, hash: "h" });
const full = err("io", "no space left on device");

describe("a snapshot is written", () => {
  it("after the configured number of entries while the state is small", async () => {
    const { entriesUntilNext, end, saved } = open();
    expect(entriesUntilNext(100)).toBe(100);
    await end(file(10 * KIB));
    expect(entriesUntilNext(100)).toBe(100);
    expect(saved).toEqual([{ id: "f", index: 100, term: 1, configuration, bytes: 10 * KIB, hash: "h" }]);
  });

  it("after 64 MiB of log, even if there are only a few entries", () => {
    expect(open().entriesUntilNext(MIB)).toBe(64);
  });

  it("when the log has grown by the size of the last snapshot, so that snapshots cost a fixed share of the writes", () => {
    const large = open(1000 * MIB).entriesUntilNext(MIB);
    expect(large).toBeGreaterThan(990);
    expect(large).toBeLessThanOrEqual(1000);
    const manySmall = open(1000 * MIB).entriesUntilNext(100);
    expect(manySmall * (100 + 2 * KIB)).toBeGreaterThanOrEqual(1000 * MIB);
  });
});

describe("in the interval after a snapshot", () => {
  it("the number of entries causes no other one, until the interval has passed", async () => {
    const { disk, time, snapshots, entriesUntilNext, end } = open(0, 60_000);
    entriesUntilNext(100);
    await end(file(KIB));
    for (let count = 0; count < 500; count++) snapshots.applied(100);
    await time.pass(59_999);
    expect(disk.writes).toHaveLength(1);
    await time.pass(1);
    expect(disk.writes).toHaveLength(2);
  });

  it.each([
    [1, 64],
    [200, 200],
  ])("of %i MiB, the log grows by at most %i MiB", async (snapshotMib, logMib) => {
    const { entriesUntilNext, end } = open(0, 60_000);
    entriesUntilNext(100);
    await end(file(snapshotMib * MIB));
    expect(entriesUntilNext(KIB)).toBe(logMib * KIB);
  });
});

describe("while a snapshot is written", () => {
  it("no other one begins, and the entries applied in the meantime count for the next one", async () => {
    const { disk, snapshots, state, entriesUntilNext, end } = open();
    entriesUntilNext(100);
    for (let count = 0; count < 99; count++) snapshots.applied(100);
    snapshots.take();
    expect(disk.writes).toHaveLength(1);
    expect(state.frozen).toBe(1);
    await end(file(KIB));
    expect(state.frozen).toBe(0);
    expect(entriesUntilNext(100)).toBe(1);
  });

  it("stopping the server aborts it, releases the state and prevents further ones", async () => {
    const { disk, snapshots, state, entriesUntilNext, saved, lines } = open();
    entriesUntilNext(100);
    await snapshots.stop();
    expect([state.frozen, saved, lines]).toEqual([0, [], []]);
    for (let count = 0; count < 200; count++) snapshots.applied(100);
    expect(disk.writes).toHaveLength(1);
  });
});

describe("a snapshot that fails", () => {
  it("is reported once and repeated after increasing delays until one succeeds", async () => {
    const { disk, time, lines, entriesUntilNext, end } = open();
    entriesUntilNext(100);
    const waits: number[] = [];
    for (let failure = 0; failure < 9; failure++) {
      await end(full);
      const [beganMs, tries] = [time.nowMs(), disk.writes.length];
      while (disk.writes.length === tries) await time.pass(10_000);
      waits.push((time.nowMs() - beganMs) / 1000);
    }
    expect(waits).toEqual([10, 20, 40, 80, 160, 320, 600, 600, 600]);
    expect(lines).toEqual(["warn no space left on device"]);
    await end(file(KIB));
    expect(lines).toEqual(["warn no space left on device", "info snapshots can be written again"]);
    entriesUntilNext(100);
    await end(full);
    expect(lines).toHaveLength(3);
  });

  it("waits for its retry delay even if many more entries arrive", async () => {
    const { disk, snapshots, entriesUntilNext, end } = open();
    entriesUntilNext(100);
    await end(full);
    for (let count = 0; count < 1000; count++) snapshots.applied(100);
    expect(disk.writes).toHaveLength(1);
  });
});

it("a requested snapshot is taken at once, but not twice for the same state", async () => {
  const { disk, snapshots, state, end } = open();
  snapshots.take();
  expect(disk.writes).toHaveLength(0);
  state.index = 1;
  snapshots.applied(10);
  snapshots.take();
  expect(disk.writes).toHaveLength(1);
  await end(file(KIB));
  snapshots.take();
  expect(disk.writes).toHaveLength(1);
});

it("a lost snapshot is written again although nothing has changed, and is retried if that fails", async () => {
  const { disk, time, saved, snapshots, entriesUntilNext, end } = open();
  entriesUntilNext(100);
  await end(file(KIB));
  snapshots.replaceLost();
  await end(full);
  await time.pass(10_000);
  await end(file(KIB));
  snapshots.take();
  expect(disk.writes).toHaveLength(3);
  expect(saved.map(({ index }) => index)).toEqual([100, 100]);
  expect(snapshots.previousIndex).toBe(0);
});
