import { expect, test } from "vitest";
import { jobDiff } from "#core/diff";
import { Job } from "#core/model";
import { encodeJson } from "#core/wire";
import { parseJobFile, regionStrategyOf, serverForm } from "./mod.ts";
import { progressiveProblems } from "./progressive.ts";

const SIDECAR = "connect {\nsidecar_service {}\n}";

function draftOf(update: string, connect = SIDECAR) {
  const group = `group "a" {\nupdate {\n${update}\n}\nnetwork {}\nservice {\nname = "api"\n${connect}\n}\ntask "t" {}\n}`;
  return parseJobFile(`job "a" {\n${group}\n}`).job!;
}

const jobOf = (update: string, connect?: string): Job => serverForm(draftOf(update, connect), { newId: () => "" });
const block = (content: string): string => `progressive {\n${content}\n}`;

test("an empty block gets the defaults and a canary, and a job without the block does not show it", () => {
  expect(jobOf(block("")).taskGroups?.[0]?.update).toMatchObject({
    canary: 1,
    progressive: { steps: [5, 25, 50, 100], intervalNs: 30e9, warmUpNs: 10e9, maxHoldNs: 900e9, maxErrors: 1 },
  });
  expect(encodeJson(Job, jobOf(""))).not.toContain("Progressive");
});

test.each([
  ["steps = [5, 50]", "steps: the last share must be 100"],
  ["steps = [100]", "the first share must be below 100"],
  ['max_hold = "1s"', "max_hold: must be at least as long as interval"],
  ["max_errors = 0", "max_errors: must be between 0.01 and 50"],
  ["gates = [7.5]", "gates: 7.5 is not one of the steps"],
  ['service = "web"', 'set service to one of the group\'s services with a sidecar: "api"'],
  ['check "a" {}', "write either a prometheus block or a web block"],
  ['webhook "file:/etc/passwd" {}', "a job cannot refer to the secrets of servers"],
])("%s is refused", (content, problem) => {
  const job = jobOf(block(content));
  expect(progressiveProblems(job.taskGroups![0]!, job).join()).toContain(problem);
});

test("a plan shows a change of the steps", () => {
  const diff = jobDiff(jobOf(block("")), jobOf(block("steps = [0.5, 100]")), null);
  expect(JSON.stringify(diff)).toMatch(/Progressive.*Steps.*0\.5,100/);
});

test("regions take turns one at a time unless the job says otherwise", () => {
  expect([block(""), ""].map((update) => regionStrategyOf(draftOf(update)).maxParallel)).toEqual([1, 0]);
});
