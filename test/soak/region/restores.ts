import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { toHex } from "#core/base";
import {
  hashOfServer,
  hashOfSnapshot,
  type RegionServer,
  restoreSnapshot,
  saveSnapshot,
  scriptJob,
  until,
} from "#test/support";
import type { Fault } from "../fault.ts";
import { logUniform, oneOf } from "./choices.ts";
import { put } from "./requests.ts";
import { checkEqualStates } from "./stored-state.ts";
import { checkAlive, Testbed } from "./testbed.ts";
import { Witness } from "./witness.ts";

const ROUNDS = 20;

/** A restore undoes acknowledged writes on purpose, so this trial records no histories. */
export const restoredSnapshots: Fault = {
  name: "region-snapshots",
  what: "snapshots are saved and restored through random servers",
  isLong: true,
  async run(trial) {
    const testbed = await Testbed.start(trial, {});
    const witness = await Witness.start(testbed.region, await testbed.network.addPlace(), trial);
    await witness.checkNode();
    await witness.retire();
    for (let round = 0; round < (trial.rounds ?? ROUNDS); round++) await saveAndRestore(testbed, round);
    await testbed.load.checkNothingIsLost();
    await checkEqualStates(testbed.region.servers);
  },
};

/**
 * Saves a snapshot, changes the state, restores the snapshot, and checks that every server has the saved state. Nothing
 * else may write meanwhile. In every fifth round, a server is killed during a restore.
 */
async function saveAndRestore(testbed: Testbed, round: number): Promise<void> {
  const { region, random } = testbed;
  const anyAddress = (): string => oneOf(random, region.running).address;
  await testbed.load.write();
  await changeState(testbed);
  const archive = await despiteElections(() => saveSnapshot(anyAddress()));
  const hash = await hashOfSnapshot(archive);
  await changeState(testbed);
  const changed = await despiteElections(() => saveSnapshot(anyAddress()));
  const changedHash = await hashOfSnapshot(changed);
  assert.notEqual(changedHash, hash, "the hash does not show the changes");
  const absent = round % 5 === 4 ? await testbed.victim() : undefined;
  if (absent) await interruptRestore(testbed, absent, archive, [hash, changedHash]);
  await despiteElections(() => restoreSnapshot(anyAddress(), archive).then(() => true));
  await absent?.start();
  for (const { name, address } of region.servers)
    await until(
      `${name} has the saved state`,
      async () => (await despiteElections(() => hashOfServer(address))) === hash,
    );
  region.servers.forEach(checkAlive);
  testbed.figures.count("snapshots restored with equal hashes");
}

async function interruptRestore(
  testbed: Testbed,
  victim: RegionServer,
  archive: Buffer,
  hashes: number[],
): Promise<void> {
  const { address } = oneOf(testbed.random, testbed.except(victim));
  const restoring = restoreSnapshot(address, archive).catch(() => undefined);
  await sleep(logUniform(testbed.random, 10, 1000));
  await testbed.kill(victim);
  await restoring;
  const hash = await hashOfSnapshot(await despiteElections(() => saveSnapshot(address)));
  assert.ok(hashes.includes(hash), "an interrupted restore has left neither the old nor the new state");
}

/**
 * Writes a namespace, a variable and a job. The job is parameterized, so it causes no evaluation that would change the
 * state later.
 */
async function changeState({ region, random }: Testbed): Promise<void> {
  const name = `item-${random.below(30)}`;
  const text = toHex(random.bytes(8 + random.below(20_000)));
  const { Job } = scriptJob(name, `echo ${text.slice(0, 16)}`, { type: "batch" }) as { Job: object };
  const server = oneOf(random, region.servers);
  await put(server, `/v1/namespace/${name}`, { Name: name, Description: text.slice(0, 16) });
  await put(server, `/v1/var/${name}`, { Items: { text } });
  await put(server, "/v1/jobs", { Job: { ...Job, ParameterizedJob: {} } });
}

function despiteElections<T>(request: () => Promise<T>): Promise<T> {
  return until("a leader", () =>
    request().catch((error: Error) => {
      if (/leader|is starting|in progress/.test(error.message)) return undefined;
      throw error;
    }),
  );
}
