import { expect, test } from "vitest";
import { TASK_EVENTS_MAX, TaskEvent, type TaskState } from "#core/model";
import { empty } from "#core/schema";
import { RolloutWorld, sampleGroup, sampleJob, sampleTask, taskReport } from "#test/models";
import { readAllocation, readAllocationStub } from "./read-allocation.ts";

const named = <T>(length: number, value: T) => Object.fromEntries(Array.from({ length }, (_, at) => [`t${at}`, value]));
const eventsOf = (count: number, details: number) =>
  Array<TaskEvent>(count).fill(empty(TaskEvent, { details: details > 0 ? named(details, "") : null }));

/** Counts the task states in the long and the short form of an allocation. */
function shownStates(taskCount: number, states: Record<string, Partial<TaskState>>): number[] {
  const world = new RolloutWorld(1);
  const resources = { ...sampleTask().resources!, cpu: 1, memoryMb: 10 };
  const tasks = Object.keys(named(taskCount, 0)).map((name) => sampleTask({ name, resources }));
  world.register(sampleJob({ taskGroups: [sampleGroup({ tasks })] }));
  const { store } = world;
  world.apply({ name: "nodeReports", payload: { nodes: [taskReport(store, 0, states)], evaluations: [] } });
  const forms = [readAllocation(store, 0).alloc, readAllocationStub(store, 0, { resources: false, taskStates: true })];
  return forms.map(({ taskStates }) => Object.keys(taskStates ?? {}).length);
}

test.each([1, 128])("the fullest details of %i tasks are shown", (tasks) => {
  expect(shownStates(tasks, named(tasks, { events: eventsOf(TASK_EVENTS_MAX, 8) }))).toEqual([tasks, tasks]);
});

test.each([
  ["60,000 events", named(1, { events: eventsOf(60_000, 0) })],
  ["100 events", named(1, { events: eventsOf(100, 0) })],
  ["128 task states", named(128, {})],
  ["an event with 5,000 entries", named(1, { events: eventsOf(1, 5000) })],
])("stored details with %s are left out for a group of one task", (_, states) => {
  expect(shownStates(1, states)).toEqual([0, 0]);
});
