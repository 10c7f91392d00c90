import { expect, test } from "vitest";
import type { Job } from "#core/model";
import { JobComparer } from "#server/jobs";
import { realTimers } from "#test/clients";
import { sampleJob } from "#test/models";
import { differencesOf } from "./compare-text.ts";

function version(number: number, keys: number): Job {
  return sampleJob({
    version: number,
    meta: Object.fromEntries(Array.from({ length: keys }, (_, at) => [`k${at}`, `${number}`])),
  });
}

test("large versions are compared without blocking the server", async () => {
  const comparer = new JobComparer(realTimers);
  const [first, second, third] = [version(0, 20_000), version(1, 20_000), version(2, 20_000)];
  const pairs = [
    [second, third],
    [first, second],
    [null, first],
  ] as const;
  let turns = 0;
  const turn = (): void => {
    turns++;
    timer = setImmediate(turn);
  };
  let timer = setImmediate(turn);
  const compared = await comparer.compare(pairs);
  clearImmediate(timer);
  await comparer.close();
  expect(compared.ok && compared.value === differencesOf(pairs, null)).toBe(true);
  expect(turns).toBeGreaterThan(20);
});

test("small versions are compared at once", async () => {
  const comparer = new JobComparer(realTimers);
  const pairs = [[version(0, 1), version(1, 1)]] as const;
  expect(await comparer.compare(pairs)).toEqual({ ok: true, value: differencesOf(pairs, null) });
  await comparer.close();
});
