import { expect, test } from "vitest";
import { ok } from "#core/base";
import { ManualTime } from "#test/clients";
import { ClientCommands, type CommandsOptions } from "./commands.ts";

/** Reads the counters of allocations that have 100 tasks each. The driver of the allocation `stuck` never answers. */
async function countersOf(...allocIds: string[]) {
  const time = new ManualTime();
  const used = ok({ userSeconds: 1, systemSeconds: 1, rssBytes: 1 });
  const get = (allocId: string) => {
    const driver = { usage: () => (allocId === "stuck" ? new Promise(() => undefined) : Promise.resolve(used)) };
    return { liveTasks: () => Array.from({ length: 100 }, (_, at) => ({ driver, runId: `${allocId}-${at}` })) };
  };
  const options = { allocations: { get }, clock: time, timers: time, coreMhz: 1000 };
  const counters = new ClientCommands(options as unknown as CommandsOptions).usageCounters(allocIds);
  await time.pass(5000);
  return counters;
}

test("a driver that hangs does not keep the counters of other allocations from the servers", async () => {
  expect(await countersOf("stuck", "sound")).toMatchObject([{ allocId: "sound", cpuSeconds: 200 }]);
});

test("the counters of an allocation are short, however many tasks it has", async () => {
  expect(JSON.stringify(await countersOf("sound")).length).toBeLessThan(256);
});
