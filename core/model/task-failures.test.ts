import { expect, test } from "vitest";
import { TaskEvent, TaskState } from "#core/model";
import { empty } from "#core/schema";
import { lastFailure, lastTrouble } from "./task-failures.ts";

function stateAfter(...events: readonly Partial<TaskEvent>[]): TaskState {
  return empty(TaskState, { events: events.map((event, timeMs) => empty(TaskEvent, { ...event, timeMs })) });
}

const started = { type: "Started" } as const;
const unhealthy = { type: "Alloc Unhealthy" } as const;
const crashed = { type: "Terminated", exitCode: 3 } as const;
const stopped = [{ type: "Killing" }, { type: "Terminated", exitCode: 130, signal: 2 }] as const;

test("the reason shown for a stopped canary is that it was unhealthy, not the signal that stopped it", () => {
  expect(lastTrouble({ web: stateAfter(started, unhealthy, ...stopped) })?.event).toMatchObject(unhealthy);
});

test("the task that crashed is named, not the one that was stopped because of it", () => {
  expect(lastFailure({ web: stateAfter(started, crashed), proxy: stateAfter(started, ...stopped) })?.task).toBe("web");
});

test("a crash counts if the task was started again after a stop", () => {
  expect(lastTrouble({ web: stateAfter(...stopped, started, crashed, unhealthy) })?.event).toMatchObject(crashed);
});
