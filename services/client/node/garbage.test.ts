import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { ManualTime, MemoryLogger } from "#test/clients";
import type { Allocations } from "./allocations.ts";
import { defaultGarbage } from "./config.ts";
import { GarbageCollector } from "./garbage.ts";

test("the collector does not spin on allocations that are already being removed", async () => {
  let calls = 0;
  const destroy = (): Promise<boolean> => {
    if (++calls > 10) throw new Error("the collector asks again and again");
    return Promise.resolve(false);
  };
  const garbage = new GarbageCollector({
    config: { ...defaultGarbage, maxAllocs: 0 },
    allocations: { size: 1, endedIds: ["ended"], destroy } as unknown as Allocations,
    allocDirectory: tmpdir(),
    timers: new ManualTime(),
    logger: new MemoryLogger(),
  });
  expect(await garbage.collect()).toBe(0);
});

test("a missing folder of allocations is logged and does not end the agent", async () => {
  const logger = new MemoryLogger();
  const garbage = new GarbageCollector({
    config: defaultGarbage,
    allocations: { size: 0, endedIds: [] } as unknown as Allocations,
    allocDirectory: "/no/such/folder",
    timers: new ManualTime(),
    logger,
  });
  expect(await garbage.collect()).toBe(0);
  expect(logger.lines).toEqual([expect.stringContaining("cannot measure the disk")]);
});

test.each(["collect", "collectAll"] as const)("%s passes over allocations that cannot be removed", async (method) => {
  const ended = new Set(["stuck-1", "stuck-2", "plain-1", "plain-2", "plain-3"]);
  const allocations = {
    size: 5,
    get endedIds() {
      return [...ended];
    },
    destroy: async (id: string) => id.startsWith("plain") && ended.delete(id),
  };
  const garbage = new GarbageCollector({
    config: { ...defaultGarbage, maxAllocs: 0, parallelDestroys: 2 },
    allocations: allocations as unknown as Allocations,
    allocDirectory: tmpdir(),
    timers: new ManualTime(),
    logger: new MemoryLogger(),
  });
  expect(await garbage[method]()).toBe(3);
});
