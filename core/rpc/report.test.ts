import { expect, test } from "vitest";
import { AllocationDetails, TaskEvent, TaskState } from "#core/model";
import { empty } from "#core/schema";
import { RECORD_BYTES_MAX } from "#core/store";
import { decodeBinary } from "#core/wire";
import { packReport } from "./report.ts";

/** Returns the states that a server would store for a group with this many tasks. */
function storedStates(tasks: number): readonly TaskState[] {
  const events = Array.from({ length: 10 }, (_, at) =>
    empty(TaskEvent, { displayMessage: `event ${at}`, message: "x".repeat(100) }),
  );
  const taskStates = Object.fromEntries(
    Array.from({ length: tasks }, (_, at) => [`task-${at}`, empty(TaskState, { state: "running", events })]),
  );
  const news = { id: "a", clientStatus: "running", clientDescription: "", taskStates } as const;
  const { details } = packReport({ ...news, deploymentStatus: null, networkStatus: null });
  expect(details.length).toBeLessThan(RECORD_BYTES_MAX);
  const read = decodeBinary(AllocationDetails, details);
  return Object.values((read.ok && read.value.taskStates) || {});
}

test.each([
  [10, 10],
  [300, 1],
  [1000, 0],
])("a report about %i tasks contains the state and the newest %i events of each", (tasks, events) => {
  const states = storedStates(tasks);
  expect(states.map(({ state }) => state)).toEqual(Array.from({ length: tasks }, () => "running"));
  expect(new Set(states.map((state) => state.events?.length ?? 0))).toEqual(new Set([events]));
  if (events > 0) expect(states[0]?.events?.at(-1)?.displayMessage).toBe("event 9");
});
