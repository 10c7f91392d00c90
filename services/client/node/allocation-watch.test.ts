import { expect, test, vi } from "vitest";
import { Secret } from "#core/base";
import type { AllocationBatch } from "#client/link";
import { ManualTime, MemoryLogger } from "#test/clients";
import { AllocationWatch } from "./allocation-watch.ts";

/** Returns a watch whose node has lost its first lease. `receivers` has an entry for each request of the list. */
function afterLapse() {
  const [timers, logger] = [new ManualTime(), new MemoryLogger()];
  const receivers: ((batch: AllocationBatch) => void)[] = [];
  const presence = { leaseEpoch: 1, hasLease: true, renew: vi.fn<() => void>() };
  const watchAllocations = (_: unknown, onBatch: (typeof receivers)[number]): Disposable => {
    receivers.push(onBatch);
    return { [Symbol.dispose]: () => undefined };
  };
  const credentials = { nodeId: "", secretId: new Secret("") };
  const ports = { link: { watchAllocations }, apply: () => Promise.resolve(), timers, logger };
  const watch = new AllocationWatch({ ...ports, credentials, presence });
  watch.start();
  Object.assign(presence, { leaseEpoch: 2, hasLease: false });
  const send = async (isFull: boolean): Promise<void> => {
    receivers.at(-1)?.({ index: 1, isFull, regionId: "first", changed: [], removed: [] });
    await timers.pass(100);
  };
  return { watch, presence, receivers, send, timers, logger };
}

test("only a complete list that was requested under the current lease ends the check", async () => {
  const { watch, presence, receivers, send } = afterLapse();
  Object.assign(presence, { leaseEpoch: 3, hasLease: true });
  await send(true);
  expect([watch.isDue, receivers.length]).toEqual([true, 1]);
  const checks = [watch.run(), watch.run()];
  await send(false);
  expect([watch.isDue, receivers.length]).toEqual([true, 2]);
  await send(true);
  await Promise.all(checks);
  expect(watch.isDue).toBe(false);
});

test("a node without servers waits once, and then starts its tasks with a warning", async () => {
  const { watch, timers, logger } = afterLapse();
  const checked = watch.run();
  await timers.pass(14_000);
  expect(watch.isDue).toBe(true);
  await timers.pass(2_000);
  await checked;
  expect(watch.isDue).toBe(false);
  expect(logger.lines).toEqual([expect.stringContaining("no server has confirmed")]);
});
