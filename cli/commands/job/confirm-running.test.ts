import { expect, test } from "vitest";
import { ok } from "#core/base";
import { AllocListStub, Evaluation, Job } from "#core/model";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { confirmRunning } from "./confirm-running.ts";

/** Registers an unchanged job whose allocations are `before`, and become `later` while the command follows them. */
async function runAgain(before: Partial<AllocListStub>[], later = before): Promise<{ code: number; text: string }> {
  let [text, nowMs] = ["", 0];
  const write = (more: string): void => void (text += more);
  const list = (endpoint: string): Partial<AllocListStub>[] => {
    if (endpoint === "job.allocations") return before;
    return endpoint === "evaluation.allocations" ? later : [];
  };
  const complete = (known: Partial<AllocListStub>): AllocListStub =>
    empty(AllocListStub, { id: "a", createIndex: 3, desiredStatus: "run", ...known });
  const context = {
    program: "drover",
    flags: { bool: () => false },
    io: { out: write, err: write },
    signal: new AbortController().signal,
    nowMs: () => nowMs,
    sleep: (durationMs: number) => Promise.resolve(void (nowMs += durationMs)),
    api: {
      call: () => Promise.resolve(ok({ body: "null" })),
      read: (endpoint: string) =>
        Promise.resolve(ok(endpoint === "job.read" ? empty(Job) : empty(Evaluation, { status: "complete" }))),
      list: (endpoint: string) => Promise.resolve(ok(list(endpoint).map(complete))),
    },
  };
  const code = await confirmRunning(context as unknown as Context, { id: "web", namespace: "default" }, 7);
  return { code, text };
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
