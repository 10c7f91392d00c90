import { expect, test } from "vitest";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { taskProblems } from "./validate-task.ts";

test("a null character in the environment is refused, without showing the value", () => {
  const problems = (env: Record<string, string>): string =>
    taskProblems(sampleGroup({ tasks: [sampleTask({ env })] }), 0, sampleJob()).join();
  expect(problems({ KEY: "hunter2\0" })).toContain('Environment variable "KEY" cannot include null characters');
  expect(problems({ KEY: "hunter2\0" })).not.toContain("hunter2");
  expect(problems({ "K\0": "" })).toContain("cannot include null characters");
  expect(problems({ KEY: "two\nlines" })).toBe(problems({}));
});
