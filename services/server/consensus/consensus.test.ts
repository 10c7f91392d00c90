import { expect, test } from "vitest";
import { err, type Logger, ok, Prng, type Result, uuidFrom } from "#core/base";
import { type Command, entryTypeOf, knownEntryTypes } from "#core/fsm";
import {
  bootstrap,
  configurationOf,
  defaultLimits,
  type Entry,
  type PersistEffect,
  Raft,
  type RecoveredState,
  timingOf,
} from "#core/raft";
import { Store } from "#core/store";
import { ManualTime } from "#test/clients";
import { Consensus, type Machine, type Written } from "./mod.ts";

const logger: Logger = { log: () => undefined, child: () => logger };
const id = uuidFrom(new Prng(1));
const bootstrapped = bootstrap(configurationOf([{ id, address: "here", suffrage: "voter" }]));

/** A log whose entries become durable when the test calls `sync`. */
class HeldLog {
  readonly held: PersistEffect[] = [];
  readonly released: number[] = [];
  consensus: Consensus | undefined = undefined;

  append(effect: PersistEffect): void {
    this.held.push(effect);
  }

  release(before: number): void {
    this.released.push(before);
  }

  /** Makes all held writes durable, including the ones that are appended as a result. */
  sync(): void {
    for (let last = this.held.splice(0).at(-1); last !== undefined; last = this.held.splice(0).at(-1))
      this.consensus?.durable(last.epoch, last.index, last.term);
  }
}

/**
 * A state machine that answers with the entry's first byte and refuses entries that begin with 0. The second byte is
 * the time in milliseconds that applying the entry takes.
 */
class Echo implements Machine {
  readonly store = new Store();
  readonly applied: number[] = [];
  busyMs = 0;

  apply(index: number, [first = 0, costMs = 0]: Uint8Array): ReturnType<Machine["apply"]> {
    this.busyMs += costMs;
    this.applied.push(index);
    return {
      changes: { index, rows: [], allocations: [] },
      outcome: first === 0 ? err("invalid", "no zero") : ok({ jobModifyIndex: first }),
    };
  }
}

/** Creates one server with a manual clock. `turn` runs the work that waits for the next turn of the event loop. */
function open(recovered: RecoveredState = bootstrapped) {
  const random = new Prng(1);
  const log = new HeldLog();
  const time = new ManualTime();
  const machine = new Echo();
  const nextTurn: (() => void)[] = [];
  const snapshots: number[] = [];
  const nowMs = (): number => time.nowMs() + machine.busyMs;
  const ports = {
    log,
    snapshots: {
      write: async ({ index }: { readonly index: number }) => {
        snapshots.push(index);
        return ok({ file: `${index}`, bytes: 100, hash: "" });
      },
    },
    freeze: () => ({ *[Symbol.iterator]() {}, [Symbol.dispose]: () => undefined }),
    clock: { nowMs, monotonicMs: nowMs },
    timers: time,
    random,
    logger,
    afterInput: (run: () => void) => void nextTurn.push(run),
    stop: ({ message }: { readonly message: string }) => {
      throw new Error(message);
    },
  };
  const raft = new Raft({ id, timing: timingOf(1), random, ...defaultLimits, trailingEntries: 0 }, recovered);
  const consensus = new Consensus(raft, machine, ports, { snapshotThreshold: 1000 });
  log.consensus = consensus;
  const turn = (): void => nextTurn.splice(0).forEach((run) => run());
  return { consensus, log, time, machine, turn, snapshots };
}

async function lead(region: ReturnType<typeof open>): Promise<void> {
  region.consensus.start();
  for (let step = 0; step < 10 && !region.consensus.leadership.isEstablished; step++) {
    await region.time.pass(100);
    region.turn();
    region.log.sync();
  }
}

async function leading() {
  const region = open();
  await lead(region);
  expect(region.consensus.leadership.isEstablished).toBe(true);
  return region;
}

const entry = (first: number, costMs = 0): Uint8Array => Uint8Array.of(first, costMs, 2);

function answersOf(results: readonly Result<Written>[]): (number | string | undefined)[] {
  return results.map((result) => (result.ok ? result.value.outcome.jobModifyIndex : result.failure.message));
}

/** Creates a log with `count` commands, each of which takes 2 ms to apply. */
function longLog(count: number): RecoveredState {
  const commands = Array.from(
    { length: count },
    (_, at): Entry => ({ index: at + 2, term: 1, kind: "command", data: entry(1, 2) }),
  );
  return { ...bootstrapped, entries: [...bootstrapped.entries, ...commands] };
}

test("every write gets the result of its own entry, even if writes of several turns overlap", async () => {
  const { consensus, log } = await leading();
  const first = [1, 0, 3].map((each) => consensus.proposeEntry(entry(each)));
  await Promise.resolve();
  const second = [4, 5].map((each) => consensus.proposeEntry(entry(each)));
  await Promise.resolve();
  log.sync();
  expect(answersOf(await Promise.all([...first, ...second]))).toEqual([1, "no zero", 3, 4, 5]);
  const third = Array.from({ length: 300 }, (_, at) => consensus.proposeEntry(entry(1 + (at % 200))));
  await Promise.resolve();
  log.sync();
  expect(answersOf(await Promise.all(third))).toEqual(Array.from({ length: 300 }, (_, at) => 1 + (at % 200)));
});

test("the indexes in answers are consecutive, even if the writes belong to different turns", async () => {
  const { consensus, log } = await leading();
  const writes = Array.from({ length: 5 }, async (_, at) => {
    for (let turn = 0; turn < at; turn++) await Promise.resolve();
    return consensus.proposeEntry(entry(7));
  });
  for (let turn = 0; turn < 10; turn++) await Promise.resolve();
  log.sync();
  const indexes = (await Promise.all(writes)).map((result) => (result.ok ? result.value.index : 0));
  expect(indexes).toEqual(Array.from({ length: 5 }, (_, at) => (indexes[0] ?? 0) + at));
});

test("a write fails with a clear message if the server is stopping", async () => {
  const { consensus, log } = await leading();
  const write = consensus.proposeEntry(entry(1));
  await Promise.resolve();
  await consensus.stop();
  log.sync();
  expect(answersOf([await write, await consensus.proposeEntry(entry(1))])).toEqual([
    "the server is shutting down",
    "the server is shutting down",
  ]);
});

test("a write that is too large for a log entry is refused before it reaches the log", async () => {
  const { consensus, log } = await leading();
  const write = consensus.proposeEntry(new Uint8Array(1024 * 1024 + 1));
  expect(answersOf([await write])).toEqual(["the write is larger than 1 MiB, the maximum size of a log entry"]);
  expect(log.held).toEqual([]);
});

test("a write that is too large does not affect the others of the same turn", async () => {
  const { consensus, log } = await leading();
  const writes = [new Uint8Array([1]), new Uint8Array(1024 * 1024 + 1)].map((bytes) => consensus.proposeEntry(bytes));
  await writes[1];
  log.sync();
  expect((await Promise.all(writes)).map(({ ok }) => ok)).toEqual([true, false]);
});

test("listeners are called for each entry before the next one is applied", async () => {
  const { consensus, log, machine } = await leading();
  const seen: string[] = [];
  consensus.onApplied((changes) => seen.push(`${changes.index} at ${machine.applied.at(-1)}`));
  const writes = [1, 2, 3].map((each) => consensus.proposeEntry(entry(each)));
  await Promise.resolve();
  log.sync();
  await Promise.all(writes);
  expect(seen).toEqual(["3 at 3", "4 at 4", "5 at 5"]);
});

test("a long replay is spread over many turns, during which writes, timers and the disk continue", async () => {
  const region = open(longLog(100));
  const { consensus, log, machine, turn, time } = region;
  consensus.start();
  await time.pass(0);
  log.sync();
  expect(machine.applied.length).toBeLessThanOrEqual(4);
  expect(consensus.leadership).toMatchObject({ isLeader: true, isEstablished: false });
  expect(consensus.status()).toMatchObject({ commitIndex: 102, appliedIndex: machine.applied.at(-1) });

  const write = consensus.proposeEntry(entry(9));
  await time.pass(100);
  expect(log.held, "the write is on its way to the disk").toMatchObject([{ runs: [{ firstIndex: 103, count: 1 }] }]);
  log.sync();
  let isAnswered = false;
  void write.then(() => (isAnswered = true));
  while (machine.applied.length < 100) {
    const before = machine.busyMs;
    turn();
    await Promise.resolve();
    expect(machine.busyMs - before).toBeLessThanOrEqual(8);
    if (machine.applied.length < 100) expect([isAnswered, consensus.leadership.isEstablished]).toEqual([false, false]);
  }
  turn();
  expect(answersOf([await write])).toEqual([9]);
  expect(consensus.leadership.isEstablished).toBe(true);
  expect(machine.applied).toEqual([...Array.from({ length: 100 }, (_, at) => at + 2), 103]);
});

test("a server that is stopped during a replay applies no further entries", async () => {
  const { consensus, log, machine, turn, time } = open(longLog(100));
  consensus.start();
  await time.pass(0);
  log.sync();
  await consensus.stop();
  const { length } = machine.applied;
  turn();
  expect(machine.applied).toHaveLength(length);
});

test("the log on disk is released only up to the older of two snapshots", async () => {
  const { consensus, log, snapshots } = await leading();
  for (let write = 0; write < 3; write++) {
    const writes = Array.from({ length: 1000 }, () => consensus.proposeEntry(entry(1)));
    await Promise.resolve();
    log.sync();
    await Promise.all(writes);
  }
  await Promise.resolve();
  expect(snapshots).toEqual([1000, 2000, 3000]);
  expect(log.released).toEqual([1, 1001, 2001]);
});

test("`current` resolves once all entries from before the server's start have been applied", async () => {
  const region = open(longLog(10));
  let isCurrent = false;
  const current = region.consensus.current().then(() => (isCurrent = true));
  region.consensus.start();
  await region.time.pass(0);
  expect(isCurrent).toBe(false);
  await lead(region);
  await current;
  await region.consensus.current();
  expect(region.machine.applied).toHaveLength(10);
});

test("a type of entry that another server does not know is not written", async () => {
  const region = open();
  await lead(region);
  region.consensus.allowEntryTypes([1, 2]);
  const written = await region.consensus.propose({ name: "evaluationUpdate", payload: { evaluations: [] } });
  expect(written).toMatchObject({ ok: false, failure: { message: expect.stringContaining("too old") } });
  expect(region.log.held).toEqual([]);
});

test("a type of entry is written only when every server knows it", async () => {
  const { consensus, log } = await leading();
  const command: Command = { name: "regionFound", payload: { regionId: id } };
  consensus.allowEntryTypes(knownEntryTypes.filter((type) => type !== entryTypeOf(command)));
  expect(await consensus.propose(command)).toMatchObject({ failure: { message: expect.stringContaining("too old") } });
  expect([log.held.length, consensus.hasOlderServers]).toEqual([0, true]);
  consensus.allowEntryTypes(knownEntryTypes);
  void consensus.propose(command);
  await Promise.resolve();
  expect([log.held.length, consensus.hasOlderServers]).toEqual([1, false]);
});

test("the wait of the oldest write is known until the log has made it durable", async () => {
  const { consensus, log, time, turn } = await leading();
  const written = consensus.proposeEntry(entry(1));
  await time.pass(7000);
  expect(consensus.writeWaitMs).toBe(7000);
  turn();
  log.sync();
  turn();
  await written;
  expect(consensus.writeWaitMs).toBe(0);
});
