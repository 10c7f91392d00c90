import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { sampleJob } from "#test/models";
import { encodedJob } from "./push.ts";
import { SharedJobs } from "./shared-jobs.ts";

test("a large job that arrives again is the same object, and a changed one is not", () => {
  const jobs = new SharedJobs();
  const receive = (letter: string) => orThrow(jobs.decode(encodedJob(sampleJob({ name: letter.repeat(10_000) }))));
  const first = receive("a");
  expect(receive("b").name).toMatch(/^b+$/);
  expect(receive("a")).toBe(first);
});
