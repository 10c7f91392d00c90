import { expect, test } from "vitest";
import type { Task } from "#core/model";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { jobWarnings } from "./warnings.ts";

function warningsForLeader(lifecycle: Task["lifecycle"], type = "service"): readonly string[] {
  const tasks = [sampleTask({ name: "first", leader: true, lifecycle }), sampleTask()];
  return jobWarnings(sampleJob({ type, taskGroups: [sampleGroup({ tasks })] }));
}

test("a leader that has to end before the main tasks can start gives a warning", () => {
  expect(warningsForLeader({ hook: "prestart", sidecar: false })).toEqual([
    expect.stringMatching(/Task "first" has warnings.*the main tasks will never run/s),
  ]);
  expect(warningsForLeader({ hook: "prestart", sidecar: true })).toEqual([]);
  expect(warningsForLeader(null)).toEqual([]);
});

test("a poststart leader gives a warning only if the job is meant to keep running", () => {
  expect(warningsForLeader({ hook: "poststart", sidecar: false })).toEqual([
    expect.stringMatching(/Task "first" has warnings.*the main tasks will not keep running/s),
  ]);
  expect(warningsForLeader({ hook: "poststart", sidecar: true })).toEqual([]);
  expect(warningsForLeader({ hook: "poststart", sidecar: false }, "batch")).toEqual([]);
});
