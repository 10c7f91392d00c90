import { expect, test } from "vitest";
import { err, ok, Prng, type Result } from "#core/base";
import { type Command, encodeCommand } from "#core/fsm";
import type { AllocationReport, Evaluation } from "#core/model";
import { ENTRY_BYTES_MAX } from "#core/raft";
import { Store } from "#core/store";
import { ManualTime } from "#test/clients";
import { regionBook, sampleJob, sampleNode } from "#test/models";
import { Reports } from "./reports.ts";

/** Creates `Reports` with a fake log that, like the real one, refuses entries that are too large. */
function start(store = new Store()) {
  const clock = new ManualTime();
  const written: string[] = [];
  const evaluations: (readonly Evaluation[])[] = [];
  const propose = (command: Command): Promise<Result<unknown>> => {
    const { length } = encodeCommand(command, { timeMs: 0, seed: 1, requestId: "" });
    if (length > ENTRY_BYTES_MAX) return Promise.resolve(err("too_large", "the write is too large"));
    if (command.name === "nodeReports") {
      evaluations.push(command.payload.evaluations ?? []);
      for (const { nodeId, reports } of command.payload.nodes ?? [])
        for (const { id } of reports ?? []) written.push(`${nodeId} ${id}`);
    }
    return Promise.resolve(ok(undefined));
  };
  const after = (delayMs: number, run: () => void): void => void clock.after(delayMs, run);
  const reports = new Reports({
    store: () => store,
    propose,
    clock,
    random: new Prng(1),
    after,
    afterInput: (run) => after(0, run),
  });
  return { reports, written, evaluations, clock };
}

function reportsOf(count: number, bytes: number): AllocationReport[] {
  const details = new Uint8Array(bytes);
  return Array.from({ length: count }, (_, at) => ({
    id: `${at}`,
    clientStatus: "complete",
    isHealthy: null,
    details,
    services: null,
  }));
}

test("the reports of many nodes are written even if together they are too large for one log entry", async () => {
  const { reports, written, clock } = start();
  const answers = ["a", "b", "c", "d"].map((node) => reports.add(node, reportsOf(100, 5000)));
  await clock.pass(50);
  expect(await Promise.all(answers)).toEqual(answers.map(() => ok(undefined)));
  expect(new Set(written).size).toBe(400);
});

test("a node may report more than fits into one log entry", async () => {
  const { reports, written, clock } = start();
  const answer = reports.add("a", reportsOf(1000, 3000));
  await clock.pass(50);
  expect(await answer).toEqual(ok(undefined));
  expect(new Set(written).size).toBe(1000);
});

test("an allocation with too many details does not block the others", async () => {
  const { reports, written, clock } = start();
  const answer = reports.add("a", [...reportsOf(1, 200_000), { ...reportsOf(1, 10)[0]!, id: "other" }]);
  await clock.pass(50);
  expect(await answer).toEqual(ok(undefined));
  expect(written).toEqual(["a 0", "a other"]);
});

test("reports that arrive while a backlog is being written are written after it", async () => {
  const { reports, written, clock } = start();
  const names = (list: string): string[] => Array.from({ length: 600 }, (_, at) => `${list}-${at}`);
  const first = names("first").map((node) => reports.add(node, reportsOf(1, 10)));
  await clock.pass(70);
  const second = names("second").map((node) => reports.add(node, reportsOf(1, 10)));
  await clock.pass(1000);
  await Promise.all([...first, ...second]);
  expect(written).toEqual([...names("first"), ...names("second")].map((node) => `${node} 0`));
});

test("each failure is written together with the evaluation that replaces the allocation", async () => {
  const book = regionBook([sampleNode(1)], [sampleJob()]);
  book.run();
  const [slot] = book.store.allocations.ofJob("default", sampleJob().id);
  const { reports, evaluations, clock } = start(book.store);
  const failed = { ...reportsOf(1, 10)[0]!, id: book.store.allocations.idAt(slot!), clientStatus: "failed" as const };
  const answers = [reports.add(sampleNode(1).id, [failed]), reports.add(sampleNode(2).id, reportsOf(250, 10))];
  await clock.pass(100);
  await Promise.all(answers);
  expect(evaluations.map((each) => each.map(({ triggeredBy }) => triggeredBy))).toEqual([["alloc-failure"], []]);
});

test("a batch task that turns out to be lost after it was reported as complete runs again", async () => {
  const book = regionBook([sampleNode(1)], [{ ...sampleJob(), type: "batch" }]);
  book.run();
  book.report("complete", book.slots());
  const [slot] = book.slots();
  const { reports, evaluations, clock } = start(book.store);
  const lost = { ...reportsOf(1, 10)[0]!, id: book.store.allocations.idAt(slot!), clientStatus: "lost" as const };
  const answer = reports.add(sampleNode(1).id, [lost]);
  await clock.pass(100);
  await answer;
  expect(evaluations.flat().map(({ triggeredBy }) => triggeredBy)).toEqual(["alloc-failure"]);
  const before = book.slots().length;
  book.report("lost", [slot!]);
  book.run();
  expect(book.slots()).toHaveLength(before + 1);
});
