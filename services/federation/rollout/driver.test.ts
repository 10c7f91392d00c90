import { expect, test } from "vitest";
import { err, ok, Prng } from "#core/base";
import { Rollout, RolloutRecord, RolloutRegion } from "#core/model";
import type { SyncRequest } from "#core/rollout";
import { empty } from "#core/schema";
import { Store } from "#core/store";
import { ManualTime } from "#test/clients";
import { Driver } from "./driver.ts";
import type { RolloutPorts } from "./ports.ts";

const JOBS = 1000;

/** Drives rollouts that all wait for the region `us`. Returns the job of each message that was sent there. */
async function drive(seconds: number, peer: { readonly isAway: boolean; readonly delayMs: number }): Promise<string[]> {
  const [store, time, sent] = [new Store(), new ManualTime(), [] as string[]];
  const regions = [
    empty(RolloutRegion, { name: "eu", status: "successful" }),
    empty(RolloutRegion, { name: "us", status: "running" }),
  ];
  for (let count = 0; count < JOBS; count++) {
    const name = { namespace: "default", jobId: `job-${count}` };
    const rollout = empty(Rollout, { ...name, id: name.jobId, regions });
    store.rollouts.put(empty(RolloutRecord, { ...name, region: "eu", rollout }));
  }
  const send = (_region: string, _message: unknown, { rollout }: SyncRequest): Promise<unknown> => {
    sent.push(rollout.jobId);
    const answer = peer.isAway ? err("no_path", "No path to region") : ok({ rollout, isUndecided: false });
    return new Promise((resolve) => time.after(peer.delayMs, () => resolve(answer)));
  };
  const ports = { store: () => store, regions: { send }, clock: time, timers: time, random: new Prng(1) };
  const driver = new Driver(ports as unknown as RolloutPorts, () => false);
  await time.pass(seconds * 1000);
  driver.stop();
  return sent;
}

test.each([80, 900])("no open rollout starves if the other region takes %i ms to answer", async (delayMs) => {
  expect(new Set(await drive(20, { isAway: false, delayMs })).size).toBe(JOBS);
});

test("a region that fails at once is not tried for every open rollout", async () => {
  expect((await drive(3, { isAway: true, delayMs: 1 })).length).toBeLessThan(JOBS / 2);
});
