import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { RegionServer } from "#test/support";
import { logUniform, oneOf, someOf } from "./choices.ts";
import { ask, checkFailure } from "./requests.ts";
import { raftFigure } from "./stored-state.ts";
import type { Testbed } from "./testbed.ts";

const PAUSE_RANGE_MS = [100, 60_000] as const;
/** The requests for a paused server are sent this long before it continues. */
const READ_LEAD_MS = 50;

/**
 * Kills and restarts random servers. In every ten rounds, the first eight kill one server, the ninth two, and the tenth
 * three.
 */
export async function killRandom(testbed: Testbed, round: number): Promise<void> {
  const { region, random, load } = testbed;
  const victims = someOf(random, region.servers, Math.max(1, (round % 10) - 6));
  await sleep(random.below(1000));
  await testbed.amidRequests();
  await testbed.kill(...victims);
  if (victims.length === 1 && random.below(2) === 0) await load.write();
  await Promise.all(victims.map((server) => server.start()));
  await load.write();
}

/** Kills the leader, and measures the time until a new write is acknowledged. */
export async function killLeader(testbed: Testbed): Promise<void> {
  await testbed.recovered();
  const leader = await testbed.region.leader();
  await testbed.amidRequests();
  const killedMs = performance.now();
  await testbed.kill(leader);
  await testbed.load.write();
  testbed.figures.time("next write after a kill of the leader", performance.now() - killedMs);
  await leader.start();
}

/** Pauses a server for a random time. The first two rounds use the shortest and the longest pause. */
export async function pauseRandom(testbed: Testbed, round: number): Promise<void> {
  await pause(testbed, await testbed.victim(), PAUSE_RANGE_MS[round] ?? logUniform(testbed.random, ...PAUSE_RANGE_MS));
}

/**
 * Pauses a server. Reads of the newest write are sent just before it resumes, so it receives them before it can learn
 * of a new leader.
 */
export async function pause(testbed: Testbed, server: RegionServer, pauseMs: number): Promise<void> {
  const { load, figures } = testbed;
  let newest = await load.write();
  await testbed.amidRequests();
  testbed.note("pauses", server, `${Math.round(pauseMs)} ms`);
  figures.time("pause", pauseMs);
  server.agent.signal("SIGSTOP");
  const resume = async (): Promise<void> => {
    await sleep(pauseMs - READ_LEAD_MS);
    const continued = sleep(READ_LEAD_MS).then(() => server.agent.signal("SIGCONT"));
    await Promise.all([checkFreshReads(testbed, server, newest), continued]);
  };
  await Promise.all([load.write(testbed.except(server)).then((path) => (newest = path)), resume()]);
}

/**
 * Reads an acknowledged write from a server. The server may fail to answer, but must not report the write as missing.
 */
export async function checkFreshReads({ figures }: Testbed, server: RegionServer, path: string): Promise<void> {
  for (const answer of await Promise.all(["", "?consistent"].map((query) => ask(server, `/v1/var/${path}${query}`)))) {
    assert.notEqual(answer.status, 404, `${server.name} gave a stale answer about ${path}`);
    if (answer.status === 200) figures.count("current reads from the affected server");
    else checkFailure(server, answer);
  }
}

/** Kills two of five servers. Unless there is an election, no request to the other three may fail. */
export async function killTwoOfFive(testbed: Testbed, round: number): Promise<void> {
  const { region, random, load } = testbed;
  const victims = someOf(random, region.servers, 2);
  const survivors = testbed.except(...victims);
  const observer = oneOf(random, survivors);
  const term = await raftFigure(observer, "term");
  await testbed.amidRequests();
  await testbed.kill(...victims);
  const paths = await Promise.all(survivors.map((server) => load.tryWrite(server)));
  await load.write();
  if (paths.includes(undefined))
    assert.notEqual(await raftFigure(observer, "term"), term, "a write failed although the leader stayed");
  // Every third round waits long enough for Autopilot to remove the dead servers, so that it has to add them again.
  if (round % 3 === 2) await sleep(45_000);
  await Promise.all(victims.map((server) => server.start()));
  await testbed.recovered();
}

/** Restarts every server, while a client repeats each of its writes until it succeeds. */
export async function restartInTurn(testbed: Testbed): Promise<void> {
  const { region, load, figures } = testbed;
  const finished = new AbortController();
  const keepWriting = async (): Promise<void> => {
    while (!finished.signal.aborted) {
      const sentMs = performance.now();
      await load.write(region.servers);
      figures.time("write with repeats during rolling restarts", performance.now() - sentMs);
      await sleep(200);
    }
  };
  const restartAll = async (): Promise<void> => {
    for (const server of region.servers) {
      await testbed.amidRequests();
      testbed.note("graceful restarts", server);
      assert.equal(await server.agent.stop(), 0, `${server.name} did not shut down cleanly`);
      await server.start();
      await testbed.recovered();
    }
  };
  await Promise.all([keepWriting(), restartAll().finally(() => finished.abort())]);
}
