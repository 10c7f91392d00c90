import { expect, test } from "vitest";
import type { TaskState } from "#core/model";
import { RolloutWorld, sampleGroup, sampleJob, sampleTask, taskReport } from "#test/models";
import { worksFromMs } from "./working.ts";

const up = { state: "running" } as const;
const crashed = { state: "pending", restarts: 1 } as const;
const paused = { state: "pending", paused: "scheduled_pause" } as const;

test.each<[string, Record<string, Partial<TaskState>>, number]>([
  ["no task states", {}, 0],
  ["a finished prestart task", { main: up, setup: { state: "dead" } }, 0],
  ["a paused task", { main: paused }, 0],
  ["a task that waits for a paused one", { proxy: paused, main: { state: "pending" } }, 0],
  ["a crashed task beside a paused one", { proxy: paused, main: crashed }, Infinity],
  ["a crashed sidecar", { main: up, proxy: crashed }, Infinity],
  ["a dead main task", { main: { state: "dead" }, proxy: up }, Infinity],
  ["a restart on a node whose clock is ahead", { main: { ...up, restarts: 1, startedAtMs: 2e12 } }, 10_000],
])("the wait until an allocation with %s works", (_, states, waitMs) => {
  const world = new RolloutWorld(1);
  const hook = (name: string, sidecar: boolean) => sampleTask({ name, lifecycle: { hook: "prestart", sidecar } });
  const tasks = [sampleTask(), hook("setup", false), hook("proxy", true)];
  world.register(sampleJob({ taskGroups: [sampleGroup({ tasks })] }));
  world.apply({ name: "nodeReports", payload: { nodes: [taskReport(world.store, 0, states)], evaluations: [] } });
  expect(Math.max(0, worksFromMs(world.store, 0, 10e9) - world.nowMs)).toBe(waitMs);
});
