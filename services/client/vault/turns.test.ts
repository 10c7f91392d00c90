import { expect, test } from "vitest";
import { Turns } from "./turns.ts";

test("an owner with many requests neither exceeds the limit nor delays another owner", async () => {
  const turns = new Turns(2);
  const order: string[] = [];
  let [running, most] = [0, 0];
  const request = (owner: string) =>
    turns.run(owner, async () => {
      order.push(owner);
      most = Math.max(most, ++running);
      await Promise.resolve();
      running--;
    });
  await Promise.all([...Array.from({ length: 100 }, () => request("greedy")), request("modest")]);
  expect([most, order.indexOf("modest"), order.length]).toEqual([2, 3, 101]);
});
