import { expect, test } from "vitest";
import { ok } from "#core/base";
import { AllocListStub, Evaluation, Job, TaskGroup } from "#core/model";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { confirmRunning, followLaunch } from "./confirm-running.ts";
import { command as scale } from "./scale.ts";

const web = { id: "web", namespace: "default" };

/** Returns a context for a job whose allocations are `before`, and become `later` while the command follows them. */
function worldOf(job: Partial<Job>, before: Partial<AllocListStub>[], later = before) {
  const read = (endpoint: string): object => {
    if (endpoint === "job.scale") return { evalId: "e", warnings: "" };
    return endpoint === "job.read" ? empty(Job, job) : empty(Evaluation, { status: "complete" });
  };
  let [text, nowMs] = ["", 0];
  const write = (more: string): void => void (text += more);
  const list = (endpoint: string): Partial<AllocListStub>[] => {
    if (endpoint === "jobs.list") return [web];
    if (endpoint === "job.allocations") return before;
    return endpoint === "evaluation.allocations" ? later : [];
  };
  const complete = (known: Partial<AllocListStub>): AllocListStub =>
    empty(AllocListStub, { id: "a", createIndex: 3, desiredStatus: "run", ...known });
  const context = {
    program: "drover",
    flags: { bool: () => false, text: () => undefined },
    io: { out: write, err: write },
    signal: new AbortController().signal,
    nowMs: () => nowMs,
    sleep: (durationMs: number) => Promise.resolve(void (nowMs += durationMs)),
    api: {
      call: () => Promise.resolve(ok({ body: "null" })),
      read: (endpoint: string) => Promise.resolve(ok(read(endpoint))),
      list: (endpoint: string) => Promise.resolve(ok(list(endpoint).map(complete))),
    },
  };
  return { context: context as unknown as Context, text: () => text };
}

/** Registers an unchanged job. */
async function runAgain(before: Partial<AllocListStub>[], later = before): Promise<{ code: number; text: string }> {
  const { context, text } = worldOf({}, before, later);
  return { code: await confirmRunning(context, web, 7), text: text() };
}

test.each([
  ["running", 0],
  ["lost", 1],
] as const)("an unchanged job that has not started yet is followed until it is %s", async (clientStatus, code) => {
  const result = await runAgain([{ clientStatus: "pending" }], [{ clientStatus }]);
  expect(result).toEqual({ code, text: expect.stringContaining(`"pending" -> "${clientStatus}"`) });
});

test("an unchanged job does not count as running if nothing has replaced an allocation that is out of reach", async () => {
  const result = await runAgain([{ clientStatus: "unknown" }]);
  expect(result).toEqual({ code: 1, text: expect.stringContaining("their nodes are disconnected: a") });
  const replaced = await runAgain([
    { clientStatus: "unknown", nextAllocation: "b" },
    { id: "b", clientStatus: "running" },
  ]);
  expect(replaced.code).toBe(0);
});

test.each([
  ["scaling", "system", (context: Context) => scale.run({ ...context, args: ["web", "1"] })],
  ["launching", "sysbatch", (context: Context) => followLaunch(context, { ...web, type: "sysbatch" }, "e")],
] as const)("%s a %s job does not call it unchanged", async (_, type, run) => {
  const job = { type, taskGroups: [empty(TaskGroup, { count: 1 })] };
  const { context, text } = worldOf(job, [{ clientStatus: "failed" }], []);
  expect(await run(context)).toBe(1);
  expect(text()).toContain("These allocations of the job have failed: a");
});

test.each([
  ["was stopped before anything was placed", 8, [], 1],
  ["was submitted as stopped", 7, [], 0],
  ["was stopped after its work", 9, [{ createIndex: 8 }], 0],
])("the exit code is right for a batch job that %s", async (_, jobModifyIndex, allocs, code) => {
  const { context } = worldOf({ type: "batch", stop: true, jobModifyIndex }, allocs);
  expect(await confirmRunning(context, web, 7)).toBe(code);
});

test("scaling notices that the job was stopped in the meantime", async () => {
  const job = { type: "system" as const, stop: false, jobModifyIndex: 9, taskGroups: [empty(TaskGroup, { count: 1 })] };
  const { context, text } = worldOf(job, [{ clientStatus: "running" }], []);
  // The command prints its first line after it has scaled the job.
  const io = { ...context.io, out: () => void (job.stop = true) };
  expect(await scale.run({ ...context, io, args: ["web", "1"] })).toBe(1);
  expect(text()).toContain("stopped in the meantime");
});
