import { expect, test } from "vitest";
import { Turns } from "./turns.ts";

test("an owner with many requests neither exceeds the limit nor delays another owner", async () => {
  const turns = new Turns(2);
  const order: string[] = [];
  let [running, runningMax] = [0, 0];
  const request = (owner: string) =>
    turns.run(owner, async () => {
      order.push(owner);
      runningMax = Math.max(runningMax, ++running);
      await Promise.resolve();
      running--;
    });
  await Promise.all([...Array.from({ length: 100 }, () => request("greedy")), request("modest")]);
  expect([runningMax, order.indexOf("modest"), order.length]).toEqual([2, 3, 101]);
});
