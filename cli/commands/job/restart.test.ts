import { expect, test } from "vitest";
import { ok } from "#core/base";
import { Allocation, AllocListStub, JobListStub, TaskEvent, TaskState } from "#core/model";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { sampleJob, sampleTask } from "#test/models";
import { command } from "./restart.ts";

interface Cluster {
  readonly listed: readonly AllocListStub[];
  readonly read: () => Allocation;
  readonly onCall?: () => void;
}

/** Runs the command with -yes and `flag` on the job web. `text` is all that it prints, and `errors` its part on stderr. */
async function restart({ listed, read, onCall }: Cluster, flag?: string) {
  let text = "";
  const errors: string[] = [];
  const write = (more: string): void => void (text += more);
  const context = {
    args: ["web"],
    flags: {
      bool: (name: string) => name === "yes" || name === flag,
      has: () => false,
      text: () => undefined,
      list: () => [],
    },
    io: {
      out: write,
      err(more: string): void {
        errors.push(more);
        write(more);
      },
    },
    signal: new AbortController().signal,
    nowMs: () => 0,
    sleep: () => Promise.resolve(),
    api: {
      list: (endpoint: string) =>
        Promise.resolve(ok(endpoint === "jobs.list" ? [empty(JobListStub, { id: "web" })] : listed)),
      call() {
        onCall?.();
        return Promise.resolve(ok({}));
      },
      read: () => Promise.resolve(ok(read())),
    },
  };
  const code = await command.run(context as unknown as Context);
  return { code, text, errors };
}

test("a crash since the start of the command is not taken for the restart that it asks for", async () => {
  const statesAfter = (restarts: number) => ({ main: empty(TaskState, { state: "running", restarts }) });
  const known = { id: "a", desiredStatus: "run", clientStatus: "running" } as const;
  const listed = empty(AllocListStub, { ...known, taskStates: statesAfter(0) });
  const restartsByRead = [1, 1, 1, 2];
  const read = () => empty(Allocation, { ...known, taskStates: statesAfter(restartsByRead.shift() ?? 2) });
  const { code } = await restart({ listed: [listed], read });
  expect(code).toBe(0);
  expect(restartsByRead).toEqual([]);
});

/** Runs the command with -reschedule on one allocation, which is `later` from then on. */
async function reschedule(later: Partial<Allocation>): Promise<{ code: number; text: string }> {
  const listed = empty(AllocListStub, { id: "a", desiredStatus: "run", clientStatus: "running" });
  const read = () => empty(Allocation, { id: "a", jobId: "web", ...later });
  const { code, text } = await restart({ listed: [listed], read }, "reschedule");
  return { code, text };
}

test("an allocation that fails is reported with the reason of its task", async () => {
  const events = [empty(TaskEvent, { type: "Terminated", exitCode: 3, displayMessage: "Exit Code: 3" })];
  const taskStates = { main: empty(TaskState, { state: "dead", events }) };
  expect(await reschedule({ desiredStatus: "run", clientStatus: "failed", taskStates })).toEqual({
    code: 1,
    text: expect.stringContaining('Task "main": Terminated: Exit Code: 3'),
  });
});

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
  const read = () => reads.shift() ?? allocationIn("complete", "dead");
  const { code, errors } = await restart({ listed: [listed], read });
  expect(code).toBe(1);
  expect(errors).toEqual([expect.stringContaining("it has ended before its tasks ran again")]);
});

test("the command fails if it had to leave out an allocation on a disconnected node", async () => {
  const listed = (["running", "unknown"] as const).map((clientStatus) =>
    empty(AllocListStub, { id: clientStatus, desiredStatus: "run", clientStatus }),
  );
  let restarts = 0;
  const read = () => empty(Allocation, { taskStates: { main: empty(TaskState, { state: "running", restarts }) } });
  const { code, text } = await restart({ listed, read, onCall: () => restarts++ });
  expect(code).toBe(1);
  expect(restarts).toBe(1);
  expect(text).toContain('allocation "unknown": its node is disconnected');
});

test("-reschedule waits for the main tasks of a replacement, and not just for its prestart task", async () => {
  const listed = empty(AllocListStub, { id: "a", desiredStatus: "run", clientStatus: "running" });
  const known = { id: "a", nextAllocation: "b", job: sampleJob(), taskGroup: "web", desiredStatus: "run" } as const;
  const codeWith = async (main: Partial<TaskState>) => {
    const taskStates = { prepare: empty(TaskState, { state: "running" }), [sampleTask().name]: empty(TaskState, main) };
    const read = () => empty(Allocation, { ...known, clientStatus: "running", taskStates });
    return (await restart({ listed: [listed], read }, "reschedule")).code;
  };
  expect([await codeWith({ state: "pending" }), await codeWith({ state: "running", startedAtMs: 1 })]).toEqual([1, 0]);
});
