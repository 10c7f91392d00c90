import { stateHash } from "#core/fsm";
import type { Failing } from "../output.ts";
import { Violation } from "../raft/ledger.ts";
import { endFaults, injectFault } from "./faults.ts";
import { Network } from "./network.ts";
import { Region } from "./region.ts";
import { type Unrest, unrestOf } from "./rest.ts";
import type { Scenario } from "./scenario.ts";
import { Users } from "./users.ts";
import { NoProgress, World } from "./world.ts";

const QUORUM_MS = 30_000;
/**
 * The time limit for a healed region to settle. It is long, because gossip retries failed members only twice a minute.
 */
const REST_MS = 120_000;
/**
 * The extra time to settle after a clock has jumped. Wall clocks can then differ by this much, so a deadline that one
 * server has set can take this much longer to pass on another.
 */
const CLOCK_SKEW_MS = 180_000;
const SHUTDOWN_MS = 20_000;
const LOOK_MS = 470;

export interface RegionResult {
  readonly seed: number;
  readonly hash: number;
  readonly counts: Readonly<Record<string, number>>;
  readonly failure: (Failing & { readonly oracle: string }) | undefined;
}

/** Runs a scenario. Only one can run in a process at a time, because any unhandled error counts as its failure. */
export async function runScenario(scenario: Scenario, print?: (line: string) => void): Promise<RegionResult> {
  const world = new World(scenario.seed, print);
  const region = new Region(new Network(world, scenario.conditions.includes("lossy-network")), 1, scenario);
  const users = new Users(region);
  const story = async (): Promise<void> => {
    await runHostilePhase(region, users);
    await healQuorum(region, users);
    await healAll(region, users);
    await shutDown(world, [region]);
  };
  return resultOf(scenario.seed, world, story);
}

export async function resultOf(seed: number, world: World, story: () => Promise<void>): Promise<RegionResult> {
  const failure = await world.run(story).then(() => undefined, failureFrom);
  const counts = { events: world.events, ...Object.fromEntries(world.counts) };
  return { seed, hash: world.hash >>> 0, counts, failure };
}

async function runHostilePhase(region: Region, users: Users): Promise<void> {
  const { world, scenario } = region;
  const during = (atMs: number, act: () => void): void => world.at(atMs, () => world.isHostile && act());
  region.start();
  for (const fault of scenario.faults) during(fault.atMs, () => injectFault(region, fault));
  for (const chore of scenario.chores) during(chore.atMs, () => users.perform(chore));
  for (let look = 1; look * LOOK_MS < scenario.hostileMs; look++)
    during(look * LOOK_MS, () => void (look % 3 === 0 ? users.write() : users.read()));
  for (const lost of region.has("lost-node") ? region.nodes.slice(-1) : [])
    during(lost.host.random.below(scenario.hostileMs), () => {
      lost.isKeptDown = true;
      lost.crash(0, false);
    });
  await world.sleep(scenario.hostileMs);
  world.isHostile = false;
}

/**
 * Ends the faults, and checks that a majority of the servers accepts writes. One server is kept down, but only if the
 * cluster has been founded, because founding needs all expected servers.
 */
async function healQuorum(region: Region, users: Users): Promise<void> {
  const { world, fragile } = region;
  const healedMs = world.nowMs;
  world.note("phase", "a majority of the servers works again");
  endFaults(region);
  fragile.isKeptDown = region.isFounded;
  if (fragile.isKeptDown) fragile.crash(0, true);
  region.start();
  await waitUntilCalm(world, QUORUM_MS, () => {
    if (users.lastWriteMs >= healedMs) return undefined;
    void users.write();
    return ["a majority is enough", "no write is acknowledged"];
  });
}

async function healAll(region: Region, users: Users): Promise<void> {
  const { world, history } = region;
  world.note("phase", "all servers work again");
  region.fragile.isKeptDown = false;
  region.start();
  await waitUntilCalm(world, REST_MS + (world.counts.has("fault clock-jump") ? CLOCK_SKEW_MS : 0), () => {
    users.repair();
    return unrestOf(region).next().value;
  });
  history.checkSnapshots();
  const expected = stateHash(history.store);
  const odd = region.servers.find((server) => server.process && stateHash(server.process.consensus.store) !== expected);
  if (odd) throw new Violation("equal states", `the state of ${odd.host.name} differs from the replayed log`);
}

export async function shutDown(world: World, regions: readonly Region[]): Promise<void> {
  const machines = regions.flatMap((region) => region.machines);
  world.note("phase", "all agents shut down");
  for (const { client } of regions.flatMap(({ nodes }) => nodes)) client?.close();
  for (const server of regions.flatMap(({ servers }) => servers)) void server.process?.close();
  await waitUntilCalm(world, SHUTDOWN_MS, () => {
    const busy = machines.find(({ host }) => host.agent?.openTimers);
    return busy && ["no leaked timers", `${busy.host.name} still has a timer`];
  });
}

export async function waitUntilCalm(world: World, limitMs: number, look: () => Unrest | undefined): Promise<void> {
  const endMs = world.nowMs + limitMs;
  const looks = new Map<string, number>();
  let lastReason = "";
  let commonest: Unrest | undefined;
  for (let unrest = look(); unrest; unrest = look()) {
    const [, reason] = unrest;
    // Periodic jobs keep disturbing the region briefly, so the last reason for waiting may be harmless. The failure
    // therefore names the reason that was seen most often.
    const count = (looks.get(reason) ?? 0) + 1;
    if (!commonest || count > (looks.get(commonest[1]) ?? 0)) commonest = unrest;
    looks.set(reason, count);
    if (world.nowMs > endMs) throw new NoProgress(commonest[0], `after ${limitMs / 1000} s, ${commonest[1]}`);
    if (reason !== lastReason) world.note("waiting", (lastReason = reason));
    await world.sleep(LOOK_MS);
  }
}

function failureFrom(error: unknown): RegionResult["failure"] {
  if (error instanceof Violation) return { type: "safety", oracle: error.oracle, message: error.message };
  if (error instanceof NoProgress) return { type: "liveness", oracle: error.oracle, message: error.message };
  return { type: "crash", oracle: "no exceptions", message: (error as Error).stack ?? String(error) };
}
