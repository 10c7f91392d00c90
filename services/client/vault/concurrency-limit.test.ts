import { expect, test } from "vitest";
import { ConcurrencyLimit } from "./concurrency-limit.ts";

test("an owner with many requests neither exceeds the limit nor delays another owner", async () => {
  const limit = new ConcurrencyLimit(2);
  const order: string[] = [];
  let [running, runningMax] = [0, 0];
  const request = (owner: string) =>
    limit.run(owner, async () => {
      order.push(owner);
      runningMax = Math.max(runningMax, ++running);
      await Promise.resolve();
      running--;
    });
  await Promise.all([...Array.from({ length: 100 }, () => request("greedy")), request("modest")]);
  expect([runningMax, order.indexOf("modest"), order.length]).toEqual([2, 3, 101]);
});
