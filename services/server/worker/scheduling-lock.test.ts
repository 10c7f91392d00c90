import { expect, test } from "vitest";
import { SchedulingLock } from "#server/worker";

test("only one worker holds the lock, and the others follow in order", async () => {
  const schedulingLock = new SchedulingLock();
  const begun: number[] = [];
  const taken = [1, 2, 3].map(async (worker) => {
    const guard = await schedulingLock.acquire();
    begun.push(worker);
    return guard;
  });
  const first = await (taken[0] as Promise<Disposable>);
  expect(begun).toEqual([1]);
  first[Symbol.dispose]();
  first[Symbol.dispose]();
  await taken[1];
  expect(begun).toEqual([1, 2]);
});
