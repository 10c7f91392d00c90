import assert from "node:assert/strict";
import { closeSync, openSync, readFileSync, truncateSync, writeSync } from "node:fs";
import { firstJobs, jobNames, jobsOf, LoneServer, registerIdleJobs } from "#test/support";
import type { Fault, Trial } from "./fault.ts";

const DATA = "data";
const JOBS_MAX = 20;

export const secondStart: Fault = {
  name: "second-start",
  what: "a second agent starts on the same data directory while the first one accepts jobs",
  async run({ folder, random }) {
    const server = await LoneServer.in(folder);
    const first = await server.start(DATA);
    const during = 1 + random.below(JOBS_MAX);
    const [second] = await Promise.all([server.startInVain(DATA), registerIdleJobs(first, 1, during)]);
    assert.equal(second.code, 1, second.out);
    assert.match(second.out, /data directory .* is in use by process \d+/);
    const count = during + 1 + random.below(JOBS_MAX);
    await registerIdleJobs(first, during + 1, count);
    await first.kill();
    await expectJobs(server, count);
  },
};

export const truncatedLog: Fault = {
  name: "truncated-log",
  what: "the end of a log segment is cut off at any byte",
  run: (trial) => damageLog(trial, (path, written) => truncateSync(path, trial.random.below(written))),
};

export const flippedByte: Fault = {
  name: "flipped-byte",
  what: "any byte of the log changes",
  run: (trial) =>
    damageLog(trial, (path, written) => {
      const offset = trial.random.below(written);
      const changed = (readFileSync(path)[offset] as number) ^ (1 + trial.random.below(255));
      const file = openSync(path, "r+");
      writeSync(file, Uint8Array.of(changed), 0, 1, offset);
      closeSync(file);
    }),
};

/**
 * Damages the log of a server that is not running. After that, either no job is lost, or the server refuses to start
 * until the loss is accepted.
 */
async function damageLog({ folder, random }: Trial, damage: (path: string, writtenBytes: number) => void) {
  const server = await LoneServer.in(folder);
  const agent = await server.start(DATA);
  const count = 2 + random.below(JOBS_MAX);
  await registerIdleJobs(agent, 1, count);
  await agent.kill();
  const path = server.segmentOf(DATA);
  damage(path, readFileSync(path).findLastIndex((byte) => byte !== 0) + 1);
  const { code } = await server.verify(DATA);
  // Damage to the marker after the last batch looks like a torn write. `verify` reports that, but no job is lost.
  if (code === 0 || code === 2) return expectJobs(server, count);
  await server.acceptLoss(DATA, await server.startInVain(DATA));
  const left = await jobsOf(await server.start(DATA));
  assert.deepEqual(left, jobNames(left.length), "the jobs that are left are not the first ones");
}

async function expectJobs(server: LoneServer, count: number): Promise<void> {
  const starting = server.start(DATA);
  assert.deepEqual(await firstJobs(server.address, starting), jobNames(count), "the first answer after the start");
  assert.deepEqual(await jobsOf(await starting), jobNames(count));
}
