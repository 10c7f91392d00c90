import { describe, expect, test } from "vitest";
import { err, ok } from "#core/base";
import { AllocListStub, AllocMetric, Evaluation, TaskEvent, TaskState } from "#core/model";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { monitorEvaluation } from "./monitor.ts";

/**
 * Returns a context whose fake API serves `evaluation`, and one of the allocation `lists` per request. The last list
 * repeats. The same is true for the lists of the job's `evaluations`.
 */
function contextOf(
  lists: unknown[],
  evaluation: Partial<Evaluation> = {},
  evaluations: unknown[] = [ok([])],
): { readonly context: Context; readonly written: string[] } {
  const written: string[] = [];
  let nowMs = 0;
  const write = (text: string): void => void written.push(text);
  const next = (answers: unknown[]): unknown => (answers.length > 1 ? answers.shift() : answers[0]);
  const context = {
    program: "drover",
    io: { out: write, err: write },
    signal: new AbortController().signal,
    nowMs: () => nowMs,
    sleep: (durationMs: number) => {
      nowMs += durationMs;
      return Promise.resolve();
    },
    api: {
      read: () => Promise.resolve(ok(empty(Evaluation, { id: "e", status: "complete", ...evaluation }))),
      list: (endpoint: string) => Promise.resolve(next(endpoint === "job.evaluations" ? evaluations : lists)),
    },
  };
  return { context: context as unknown as Context, written };
}

const running = ok([empty(AllocListStub, { id: "a", desiredStatus: "run", clientStatus: "running" })]);

test("succeeds once the allocations have run steadily for a while", async () => {
  expect(await monitorEvaluation(contextOf([running]).context, "e", false)).toBe(0);
});

test.each([
  ["batch", "running", true],
  ["batch", "complete", false],
  ["service", "running", false],
] as const)(
  "for a %s allocation that is %s, warns that the result is open: %s",
  async (jobType, clientStatus, warns) => {
    const alloc = empty(AllocListStub, { id: "a", desiredStatus: "run", clientStatus, jobType });
    const { context, written } = contextOf([ok([alloc])]);
    expect([await monitorEvaluation(context, "e", false), written.join().includes("not finished")]).toEqual([0, warns]);
  },
);

describe("a task that has failed after three seconds and was restarted", () => {
  const events = (["Started", "Terminated", "Started"] as const).map((type, at) =>
    empty(TaskEvent, { type, timeMs: 3000 * at }),
  );
  const taskStates = { main: empty(TaskState, { state: "running", restarts: 1, events }) };
  const again = empty(AllocListStub, { id: "a", desiredStatus: "run", clientStatus: "running", taskStates });

  test("fails the command if it fails in the same way again", async () => {
    const waiting = { ...again, taskStates: { main: { ...taskStates.main, state: "pending" } } };
    const delay = Array.from({ length: 15 }, () => waiting);
    const lists = [...delay, again, again, again, again, { ...again, clientStatus: "failed" }].map((alloc) =>
      ok([alloc]),
    );
    expect(await monitorEvaluation(contextOf(lists).context, "e", false)).toBe(1);
  });

  test("counts as working once it has run much longer", async () => {
    expect(await monitorEvaluation(contextOf([ok([again])]).context, "e", false)).toBe(0);
  });
});

test("says once what a task waits for", async () => {
  const events = [empty(TaskEvent, { type: "Template", displayMessage: "Missing: nomad.var.block(db)" })];
  const taskStates = { main: empty(TaskState, { state: "pending", events }) };
  const waiting = ok([empty(AllocListStub, { id: "a", desiredStatus: "run", clientStatus: "pending", taskStates })]);
  const { context, written } = contextOf([waiting, waiting, waiting, running]);
  expect(await monitorEvaluation(context, "e", false)).toBe(0);
  expect(written.join("").match(/"a" waits: Task "main": Template: Missing: nomad.var.block\(db\)/g)).toHaveLength(1);
});

test("keeps monitoring when the agent answers again after a restart", async () => {
  const away = err("unavailable", "connection refused");
  const { context, written } = contextOf([running, away, away, away, running]);
  expect(await monitorEvaluation(context, "e", false)).toBe(0);
  expect(written.join("").match(/does not answer/g)).toHaveLength(1);
});

test("fails if the allocations cannot be read, because nobody knows whether they run", async () => {
  const { context, written } = contextOf([running, err("unavailable", "connection refused")]);
  expect(await monitorEvaluation(context, "e", false)).toBe(1);
  expect(written.join("")).toContain("Error querying allocations: connection refused");
});

test("says how to enable a driver that no node has", async () => {
  const metric = empty(AllocMetric, { nodesEvaluated: 1, constraintFiltered: { "missing drivers": 1 } });
  const { context, written } = contextOf([ok([])], { failedTgAllocs: { web: metric } });
  expect(await monitorEvaluation(context, "e", false)).toBe(2);
  expect(written.join("")).toMatch(/ exec needs an agent that runs as root.*plugin "raw_exec"/);
});

test("reports an existing allocation as modified rather than created, and ignores its earlier restarts", async () => {
  const event = empty(TaskEvent, { type: "Terminated", exitCode: 1 });
  const taskStates = { main: empty(TaskState, { state: "running", restarts: 1, events: [event] }) };
  const old = {
    id: "a",
    desiredStatus: "run",
    clientStatus: "running",
    createIndex: 3,
    modifyIndex: 8,
    taskStates,
  } as const;
  const { context, written } = contextOf([ok([empty(AllocListStub, old)])], { createIndex: 7 });
  expect(await monitorEvaluation(context, "e", false)).toBe(0);
  expect(written.filter((line) => line.includes("Allocation")).map((line) => line.slice(26))).toEqual([
    'Allocation "a" modified: node "", group ""\n',
  ]);
});

test("does not blame the drivers if the nodes that have them are full", async () => {
  const constraintFiltered = { "missing drivers": 1 };
  const metric = empty(AllocMetric, { nodesEvaluated: 2, nodesExhausted: 1, constraintFiltered });
  const { context, written } = contextOf([ok([])], { failedTgAllocs: { web: metric } });
  expect(await monitorEvaluation(context, "e", false)).toBe(2);
  expect(written.join("")).not.toContain("plugin");
});

test.each([
  ["stop", "lost"],
  ["run", "unknown"],
] as const)("fails if the node falls silent before the tasks start (%s, %s)", async (desiredStatus, clientStatus) => {
  const pending = empty(AllocListStub, { id: "a", jobId: "report", desiredStatus: "run", clientStatus: "pending" });
  const { context, written } = contextOf([ok([pending]), ok([{ ...pending, desiredStatus, clientStatus }])]);
  expect(await monitorEvaluation(context, "e", false)).toBe(1);
  expect(written.join("")).toContain("The contact with the node of 1 of 1 allocation was lost");
});

describe("an allocation that the servers stop, as a drain does,", () => {
  const pending = empty(AllocListStub, { id: "a", createIndex: 9, desiredStatus: "run", clientStatus: "pending" });
  const stopped = { ...pending, desiredStatus: "stop", desiredDescription: "alloc is being migrated" };

  test.each([[[stopped]], [[pending, stopped]], [[pending, { ...stopped, clientStatus: "complete" }]]])(
    "fails the command if it has not run yet (%#)",
    async (states) => {
      const { context, written } = contextOf(states.map((alloc) => ok([alloc])));
      expect(await monitorEvaluation(context, "e", false)).toBe(1);
      expect(written.join("")).toMatch(/1 of 1 allocation was stopped while starting: alloc is being migrated/);
    },
  );

  test.each([
    [[], 1],
    [["Started", "Killing", "Terminated", "Killed"], 1],
    [["Started", "Terminated"], 0],
  ] as const)("is judged by its events if it has ended before the first poll (%j)", async (types, code) => {
    const main = empty(TaskState, { state: "dead", events: types.map((type) => empty(TaskEvent, { type })) });
    const { context } = contextOf([
      ok([{ ...stopped, jobType: "batch", clientStatus: "complete", taskStates: { main } }]),
    ]);
    expect(await monitorEvaluation(context, "e", false)).toBe(code);
  });

  test("does not fail the monitor of an old evaluation if it had run steadily", async () => {
    const main = empty(TaskState, { state: "dead", startedAtMs: 1000, finishedAtMs: 60_000 });
    const { context } = contextOf([ok([{ ...stopped, clientStatus: "complete", taskStates: { main } }])]);
    expect(await monitorEvaluation(context, "e", false)).toBe(0);
  });

  test("does not fail the command if it had finished before", async () => {
    const other = { ...pending, id: "b", clientStatus: "running" };
    const states = [pending, { ...pending, clientStatus: "complete" }, { ...stopped, clientStatus: "complete" }];
    const { context } = contextOf(states.map((alloc) => ok([alloc, other])));
    expect(await monitorEvaluation(context, "e", false)).toBe(0);
  });
});

describe("allocations that wait for their predecessors", () => {
  const checkThatIs = (status: Evaluation["status"]) =>
    ok([empty(Evaluation, { triggeredBy: "max-disconnect-timeout", previousEval: "e", status })]);
  const placedLater = (clientStatus: AllocListStub["clientStatus"]) =>
    ok([empty(AllocListStub, { id: "a", createIndex: 9, desiredStatus: "run", clientStatus })]);

  test.each([
    ["running", 0],
    ["failed", 1],
  ] as const)("decide the exit code once they are placed (%s)", async (clientStatus, code) => {
    for (const checks of [[checkThatIs("pending"), checkThatIs("canceled")], [checkThatIs("canceled")]]) {
      const { context } = contextOf([ok([]), placedLater(clientStatus)], {}, checks);
      expect(await monitorEvaluation(context, "e", false)).toBe(code);
    }
  });

  test("make the command fail if the wait does not end", async () => {
    const { context, written } = contextOf([ok([])], {}, [checkThatIs("pending")]);
    expect(await monitorEvaluation(context, "e", false)).toBe(1);
    expect(written.join("")).toContain("still wait for earlier ones");
  });
});
