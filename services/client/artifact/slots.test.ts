import { expect, test } from "vitest";
import { type Holder, Slots } from "./slots.ts";

function holder(name: string): Holder {
  const [jobId = "", namespace = "default"] = name.split("/").reverse();
  return { namespace, jobId };
}

/** Asks for a slot for each job, calls `meanwhile`, and returns the jobs that have been granted one by then. */
async function granted(jobs: readonly string[], meanwhile?: (slots: Slots) => void): Promise<string[]> {
  const [slots, stop] = [new Slots(), new AbortController()];
  const answers = jobs.map(async (job) => ((await slots.take(holder(job), stop.signal)) ? [job] : []));
  meanwhile?.(slots);
  stop.abort();
  return (await Promise.all(answers)).flat();
}

const slow = (count: number): string[] => Array.from({ length: count }, () => "slow");

test("the slow downloads of one job do not block those of another", async () => {
  const jobs = [...slow(10), "web", "web"];
  expect(await granted(jobs)).toEqual([...slow(8), "web"]);
  expect(await granted(jobs, (slots) => slots.release(holder("web")))).toEqual([...slow(8), "web", "web"]);
});

test("even many jobs together cannot start more than 32 downloads", async () => {
  const jobs = Array.from({ length: 40 }, (_, index) => `job-${index}`);
  expect(await granted(jobs, (slots) => slots.release(holder("job-0")))).toEqual(jobs.slice(0, 33));
});

const crowd = Array.from({ length: 60 }, (_, index) => `crowd/${index}`);

test("the jobs of one namespace do not block another namespace", async () => {
  expect(await granted([...crowd, "shop/web", "shop/db"])).toEqual([...crowd.slice(0, 32), "shop/web"]);
});

test("a free slot goes to the namespace that holds the fewest", async () => {
  const jobs = await granted(["shop/web", ...crowd, "shop/db"], (slots) => slots.release(holder("crowd/0")));
  expect(jobs).toEqual(["shop/web", ...crowd.slice(0, 31), "shop/db"]);
});

test("even many namespaces together cannot start more than 48 downloads", async () => {
  expect(await granted(crowd.map((_, index) => `${index}/web`))).toHaveLength(48);
});
