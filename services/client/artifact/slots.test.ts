import { expect, test } from "vitest";
import { Slots } from "./slots.ts";

/** Asks for a slot for each job, calls `meanwhile`, and returns the jobs that have been granted one by then. */
async function granted(jobs: readonly string[], meanwhile?: (slots: Slots) => void): Promise<string[]> {
  const [slots, stop] = [new Slots(), new AbortController()];
  const answers = jobs.map(async (job) => ((await slots.take(job, stop.signal)) ? [job] : []));
  meanwhile?.(slots);
  stop.abort();
  return (await Promise.all(answers)).flat();
}

const slow = (count: number): string[] => Array.from({ length: count }, () => "slow");

test("the slow downloads of one job do not block those of another", async () => {
  const jobs = [...slow(10), "web", "web"];
  expect(await granted(jobs)).toEqual([...slow(8), "web"]);
  expect(await granted(jobs, (slots) => slots.release("web"))).toEqual([...slow(8), "web", "web"]);
});

test("even many jobs together cannot start more than 32 downloads", async () => {
  const jobs = Array.from({ length: 40 }, (_, index) => `job-${index}`);
  expect(await granted(jobs, (slots) => slots.release("job-0"))).toEqual(jobs.slice(0, 33));
});
