import { expect, test } from "vitest";
import { ok } from "#core/base";
import { AllocListStub, Deployment, DeploymentState, TaskEvent, TaskState } from "#core/model";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { followDeployment } from "./follow-deployment.ts";

test("a rollout that continues after failures says once what the user can do", async () => {
  const states = (["running", "running", "running", "successful"] as const).map((status, unhealthyAllocs) =>
    empty(Deployment, {
      id: "d",
      namespace: "shop",
      status,
      taskGroups: { web: empty(DeploymentState, { unhealthyAllocs }) },
    }),
  );
  const hints: string[] = [];
  const context = {
    program: "drover",
    io: { out: () => undefined, err: (text: string) => hints.push(text) },
    signal: new AbortController().signal,
    nowMs: () => 0,
    sleep: () => Promise.resolve(states.shift()),
    api: { region: "", read: () => Promise.resolve(ok(states[0])), list: () => Promise.resolve(ok([])) },
  };
  expect(await followDeployment(context as unknown as Context, "d", false)).toBe(0);
  expect(hints).toEqual([expect.stringMatching(/Ctrl-C.*`drover deployment fail -namespace shop d`/)]);
});

test("a quiet rollout says once what its task waits for, and once that it crashes", async () => {
  const events = [empty(TaskEvent, { type: "Template", displayMessage: "Missing: nomad.var.block(db)" })];
  const taskStates = { main: empty(TaskState, { state: "pending", events }) };
  const allocs = [empty(AllocListStub, { id: "a", desiredStatus: "run", taskStates })];
  const crash = [empty(TaskEvent, { type: "Terminated" }), empty(TaskEvent, { type: "Restarting", startDelay: 1 })];
  const crashed = allocs.map((alloc) => ({ ...alloc, taskStates: { main: { ...taskStates.main, events: crash } } }));
  const written: string[] = [];
  let nowMs = 0;
  const context = {
    program: "drover",
    io: { out: () => undefined, err: (text: string) => written.push(text) },
    signal: new AbortController().signal,
    nowMs: () => nowMs,
    sleep: async (durationMs: number) => (nowMs += durationMs),
    api: {
      region: "",
      read: async () => ok(empty(Deployment, { id: "d", status: nowMs < 60_000 ? "running" : "successful" })),
      list: async (endpoint: string) =>
        ok(endpoint === "deployment.allocations" ? (nowMs < 30_000 ? allocs : crashed) : []),
    },
  };
  expect(await followDeployment(context as unknown as Context, "d", false)).toBe(0);
  expect(written).toEqual([
    'Allocation "a" waits: Task "main": Template: Missing: nomad.var.block(db)\n',
    expect.stringContaining("waits for its next attempt"),
  ]);
});
