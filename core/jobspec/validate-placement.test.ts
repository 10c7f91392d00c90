import { expect, test } from "vitest";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { jobProblems } from "./validate-job.ts";

test.each(["a", "("])("all patterns of a job share one limit, also if they end in %s", (end) => {
  const constraints = Array.from({ length: 10 }, () => ({
    lTarget: "a",
    operand: "regexp",
    rTarget: "a".repeat(9000) + end,
  }));
  const taskGroups = [sampleGroup({ constraints, tasks: [sampleTask({ constraints })] })];
  expect(JSON.stringify(jobProblems(sampleJob({ constraints, taskGroups }))).slice(0, 200)).toContain(
    "too long together",
  );
});
