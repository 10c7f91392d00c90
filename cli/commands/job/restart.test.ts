import { expect, test } from "vitest";
import { ok } from "#core/base";
import { Allocation, AllocListStub, JobListStub, TaskState } from "#core/model";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { command } from "./restart.ts";

test("a crash since the start of the command is not taken for the restart that it asks for", async () => {
  const statesAfter = (restarts: number) => ({ main: empty(TaskState, { state: "running", restarts }) });
  const known = { id: "a", desiredStatus: "run", clientStatus: "running" } as const;
  const listed = empty(AllocListStub, { ...known, taskStates: statesAfter(0) });
  const restartsByRead = [1, 1, 1, 2];
  const context = {
    args: ["web"],
    flags: { bool: (name: string) => name === "yes", has: () => false, text: () => undefined, list: () => [] },
    io: { out: () => undefined },
    signal: new AbortController().signal,
    nowMs: () => 0,
    sleep: () => Promise.resolve(),
    api: {
      list: (endpoint: string) =>
        Promise.resolve(ok([endpoint === "jobs.list" ? empty(JobListStub, { id: "web" }) : listed])),
      call: () => Promise.resolve(ok({})),
      read: () =>
        Promise.resolve(ok(empty(Allocation, { ...known, taskStates: statesAfter(restartsByRead.shift() ?? 2) }))),
    },
  };
  expect(await command.run(context as unknown as Context)).toBe(0);
  expect(restartsByRead).toEqual([]);
});

/** Runs the command with -reschedule on one allocation, which is `later` from then on. */
async function reschedule(later: Partial<Allocation>): Promise<{ code: number; text: string }> {
  const listed = empty(AllocListStub, { id: "a", desiredStatus: "run", clientStatus: "running" });
  const written: string[] = [];
  const write = (text: string): void => void written.push(text);
  const context = {
    args: ["web"],
    flags: {
      bool: (name: string) => name === "yes" || name === "reschedule",
      has: () => false,
      text: () => undefined,
      list: () => [],
    },
    io: { out: write, err: write },
    signal: new AbortController().signal,
    nowMs: () => 0,
    sleep: () => Promise.resolve(),
    api: {
      list: (endpoint: string) =>
        Promise.resolve(ok([endpoint === "jobs.list" ? empty(JobListStub, { id: "web" }) : listed])),
      call: () => Promise.resolve(ok({})),
      read: () => Promise.resolve(ok(empty(Allocation, { id: "a", jobId: "web", ...later }))),
    },
  };
  return { code: await command.run(context as unknown as Context), text: written.join("") };
}

test("-reschedule does not wait for a replacement of work that has finished since the command began", async () => {
  expect(await reschedule({ desiredStatus: "run", clientStatus: "complete" })).toEqual({
    code: 0,
    text: expect.stringContaining('Allocation "a" has finished its work, and is not replaced'),
  });
});

test("-reschedule says once that it waits for a replacement", async () => {
  const { code, text } = await reschedule({ desiredStatus: "stop", clientStatus: "complete" });
  expect([code, text.match(/has no replacement yet|job why web/g)]).toEqual([
    1,
    ["has no replacement yet", "job why web"],
  ]);
});

test("the command does not wait for the tasks of an allocation that was stopped during its restart", async () => {
  const allocationIn = (clientStatus: "running" | "complete", state: "running" | "dead") =>
    empty(Allocation, { id: "a", clientStatus, taskStates: { main: empty(TaskState, { state }) } });
  const listed = empty(AllocListStub, { id: "a", desiredStatus: "run", clientStatus: "running" });
  const reads = [allocationIn("running", "running")];
  const errors: string[] = [];
  const context = {
    args: ["web"],
    flags: { bool: (name: string) => name === "yes", has: () => false, text: () => undefined, list: () => [] },
    io: { out: () => undefined, err: (text: string) => errors.push(text) },
    signal: new AbortController().signal,
    nowMs: () => 0,
    sleep: () => Promise.resolve(),
    api: {
      list: (endpoint: string) =>
        Promise.resolve(ok([endpoint === "jobs.list" ? empty(JobListStub, { id: "web" }) : listed])),
      call: () => Promise.resolve(ok({})),
      read: () => Promise.resolve(ok(reads.shift() ?? allocationIn("complete", "dead"))),
    },
  };
  expect(await command.run(context as unknown as Context)).toBe(1);
  expect(errors).toEqual([expect.stringContaining("it has ended before its tasks ran again")]);
});

test("the command fails if it had to leave out an allocation on a disconnected node", async () => {
  const listed = (["running", "unknown"] as const).map((clientStatus) =>
    empty(AllocListStub, { id: clientStatus, desiredStatus: "run", clientStatus }),
  );
  let restarts = 0;
  const written: string[] = [];
  const write = (text: string): void => void written.push(text);
  const context = {
    args: ["web"],
    flags: { bool: (name: string) => name === "yes", has: () => false, text: () => undefined, list: () => [] },
    io: { out: write, err: write },
    signal: new AbortController().signal,
    nowMs: () => 0,
    sleep: () => Promise.resolve(),
    api: {
      list: (endpoint: string) =>
        Promise.resolve(ok(endpoint === "jobs.list" ? [empty(JobListStub, { id: "web" })] : listed)),
      call: () => Promise.resolve(ok(restarts++)),
      read: () =>
        Promise.resolve(
          ok(empty(Allocation, { taskStates: { main: empty(TaskState, { state: "running", restarts }) } })),
        ),
    },
  };
  expect(await command.run(context as unknown as Context)).toBe(1);
  expect(restarts).toBe(1);
  expect(written.join("")).toContain('allocation "unknown": its node is disconnected');
});
