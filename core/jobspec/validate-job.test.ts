import { expect, test } from "vitest";
import { PeriodicConfig } from "#core/model";
import { empty } from "#core/schema";
import { sampleJob } from "#test/models";
import { jobProblems } from "./validate-job.ts";

test("a periodic job may have 50 cron expressions, but not 51", () => {
  const problems = (count: number): string => {
    const specs = Array<string>(count).fill("@daily");
    const periodic = empty(PeriodicConfig, { enabled: true, specType: "cron", specs });
    return jobProblems(sampleJob({ type: "batch", periodic })).join("\n");
  };
  expect(problems(50)).not.toContain("cron expressions");
  expect(problems(51)).toContain("Periodic may have at most 50 cron expressions, but has 51");
});

test("a periodic job needs a time zone that the platform knows", () => {
  const problems = (timeZone: string): string => {
    const periodic = empty(PeriodicConfig, { enabled: true, specType: "cron", spec: "@daily", timeZone });
    return jobProblems(sampleJob({ type: "batch", periodic })).join("\n");
  };
  expect(problems("Europe/Madrid")).not.toContain("time zone");
  expect(problems("Europe/Madird")).toContain('Invalid time zone "Europe/Madird": unknown time zone Europe/Madird');
});
