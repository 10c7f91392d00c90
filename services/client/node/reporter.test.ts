import { beforeEach, expect, test } from "vitest";
import { err, ok, type Result } from "#core/base";
import { TaskState } from "#core/model";
import { empty } from "#core/schema";
import type { AllocReport } from "#client/alloc";
import { allocationOf, jobOf, ManualTime, MemoryLogger, shellTask } from "#test/clients";
import { StatusReporter } from "./reporter.ts";
import type { AllocationUpdate, ServerLink } from "#client/link";

let time: ManualTime;
let batches: string[][];
let answers: Result<void>[];
/** The services in each update, or null if it does not mention them. */
let services: (string[] | null)[];
let reporter: StatusReporter;
let logger: MemoryLogger;

beforeEach(() => {
  time = new ManualTime();
  batches = [];
  answers = [];
  services = [];
  const link = {
    updateAllocations: (updates: readonly AllocationUpdate[]) => {
      batches.push(updates.map((update) => `${update.id} ${update.clientStatus}`));
      services.push(...updates.map((update) => update.services?.map(({ name }) => name) ?? null));
      return Promise.resolve(answers.shift() ?? ok(undefined));
    },
  } as unknown as ServerLink;
  logger = new MemoryLogger();
  const options = { link, nodeId: "n", clock: time, timers: time, logger };
  reporter = new StatusReporter({ ...options, signal: new AbortController().signal });
});

function report(id: string, status: "running" | "complete", services: AllocReport["services"] = []): AllocReport {
  const allocation = allocationOf(id, jobOf("job", "batch", [shellTask("main", "")]));
  const state = status === "running" ? "running" : "dead";
  return {
    allocation,
    status: { status, description: "" },
    taskStates: { main: empty(TaskState, { state }) },
    services,
  };
}

test("reports within 200 ms are sent together, with the newest state of each allocation", async () => {
  reporter.report(report("a", "running"));
  reporter.report(report("b", "running"));
  reporter.report(report("a", "complete"));
  await time.pass(199);
  expect(batches).toEqual([]);
  await time.pass(1);
  expect(batches).toEqual([["a complete", "b running"]]);
});

test("a report without changes is not sent", async () => {
  reporter.report(report("a", "running"));
  await time.pass(300);
  reporter.report(report("a", "running"));
  await time.pass(10_000);
  expect(batches).toHaveLength(1);
});

test("the log mentions only once that servers cannot be reached", async () => {
  answers = Array.from({ length: 20 }, () => err("unavailable", "away"));
  reporter.report(report("a", "running"));
  await time.pass(30_000);
  expect(batches).toHaveLength(21);
  expect(logger.lines).toEqual([expect.stringContaining("away") as string]);
  answers = [err("unavailable", "away again")];
  reporter.report(report("a", "complete"));
  await time.pass(5_000);
  expect(logger.lines).toHaveLength(2);
});

test("a refused batch is sent again, without reports that are outdated by then", async () => {
  answers = [err("no_leader", "no leader"), err("unavailable", "away")];
  reporter.report(report("a", "running"));
  reporter.report(report("b", "running"));
  await time.pass(250);
  reporter.report(report("a", "complete"));
  await time.pass(5_000);
  expect(batches.length).toBeGreaterThanOrEqual(3);
  expect(batches.at(-1)?.toSorted()).toEqual(["a complete", "b running"]);
});

test("a report that the servers never accept does not block the others", async () => {
  const accepted: string[] = [];
  const link = {
    updateAllocations: (updates: readonly AllocationUpdate[]) => {
      if (updates.some(({ id }) => id === "a7")) return Promise.resolve(err("too_large", "too large"));
      accepted.push(...updates.map(({ id }) => id));
      return Promise.resolve(ok(undefined));
    },
  } as unknown as ServerLink;
  const options = { link, nodeId: "n", clock: time, timers: time, logger };
  reporter = new StatusReporter({ ...options, signal: new AbortController().signal });
  for (let number = 0; number < 20; number++) reporter.report(report(`a${number}`, "complete"));
  await time.pass(5_000);
  expect(accepted).toHaveLength(19);
  expect(new Set(accepted).size).toBe(19);
});

test("a batch contains at most a thousand reports", async () => {
  for (let number = 0; number < 2_500; number++) reporter.report(report(`a${number}`, "running"));
  await time.pass(5_000);
  expect(batches.map((batch) => batch.length)).toEqual([1000, 1000, 500]);
});

test("waiting reports are sent when the agent stops", async () => {
  reporter.report(report("a", "running"));
  await reporter.flush();
  expect(batches).toEqual([["a running"]]);
});

test("`confirm` calls back once the servers have accepted all reports, and sends an empty batch if there are none", async () => {
  const confirmed: string[] = [];
  reporter.confirm(() => confirmed.push("empty"));
  await time.pass(0);
  expect([batches, confirmed]).toEqual([[[]], ["empty"]]);

  answers = [err("unavailable", "away"), err("not_found", "node not found")];
  reporter.report(report("a", "complete"));
  reporter.confirm(() => confirmed.push("replaced"));
  reporter.confirm(() => confirmed.push("reported"));
  await time.pass(1_500);
  expect(confirmed).toEqual(["empty"]);
  await time.pass(1_500);
  expect([batches.slice(1), confirmed]).toEqual([
    [["a complete"], ["a complete"], ["a complete"]],
    ["empty", "reported"],
  ]);
});

test("services are sent once, and not lost if the servers refuse the report", async () => {
  const offered = [{ key: "k", name: "web", tags: [], address: "10.0.0.1", port: 80, notReady: false, mesh: null }];
  answers = [err("unavailable", "away")];
  reporter.report(report("a", "running", offered));
  await time.pass(250);
  reporter.report(report("a", "complete", offered));
  await time.pass(5_000);
  reporter.report(report("a", "running", offered));
  await time.pass(5_000);
  reporter.report(report("a", "running", []));
  await time.pass(5_000);
  expect(services).toEqual([["web"], ["web"], null, []]);
});
