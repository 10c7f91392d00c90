import { ownPartOf, targetsOf } from "#core/model";
import { Violation } from "../raft/ledger.ts";
import { endFaults } from "../region/faults.ts";
import { type RegionResult, resultOf, shutDown, waitUntilCalm } from "../region/run.ts";
import { World } from "../region/world.ts";
import { injectAmongRegions } from "./faults.ts";
import { Federation, type Site } from "./federation.ts";
import { Operator } from "./operator.ts";
import { federationUnrest } from "./rest.ts";
import type { FederationScenario } from "./scenario.ts";
import { Users } from "./users.ts";

/** The time limit for a healed federation to converge. */
const REST_MS = 120_000;
/** The extra time after a region was lost for good, because gossip suspects a silent server for up to three minutes. */
const SUSPICION_MS = 240_000;
/** The extra time after a clock has jumped back, which delays the progress deadlines of deployments. */
const CLOCK_JUMP_MS = 180_000;

export function runFederation(scenario: FederationScenario, print?: (line: string) => void): Promise<RegionResult> {
  const world = new World(scenario.seed, print);
  const federation = new Federation(world, scenario);
  const users = new Users(federation);
  return resultOf(scenario.seed, world, async () => {
    await runHostilePhase(federation, users);
    await heal(federation, users);
    for (const jobId of scenario.jobs) await submitAgain(federation, users, jobId);
    await shutDown(
      world,
      federation.living.map(({ region }) => region),
    );
  });
}

async function runHostilePhase(federation: Federation, users: Users): Promise<void> {
  const { world, scenario, sites } = federation;
  const during = (atMs: number, act: () => void): void => world.at(atMs, () => world.isHostile && act());
  for (const { region } of sites) region.start();
  for (const fault of scenario.faults) during(fault.atMs, () => injectAmongRegions(federation, users, fault));
  for (const chore of scenario.chores) during(chore.atMs, () => users.perform(chore));
  await world.sleep(scenario.hostileMs);
  world.isHostile = false;
}

async function heal(federation: Federation, users: Users): Promise<void> {
  const { world, living } = federation;
  const operator = new Operator(users);
  world.note("phase", "the faults end");
  for (const { region } of living) {
    endFaults(region);
    region.start();
  }
  const extraMs = (fault: string, ms: number): number => (world.counts.has(`fault ${fault}`) ? ms : 0);
  await waitUntilCalm(
    world,
    REST_MS + extraMs("region-lost", SUSPICION_MS) + extraMs("clock-jump", CLOCK_JUMP_MS),
    () => {
      operator.act();
      return users.isWaiting ? ["requests end", "a user is not done"] : federationUnrest(federation).next().value;
    },
  );
  for (const { region } of living) region.history.checkSnapshots();
}

/** Checks that a job which all its regions run gets no new rollout when it is submitted again. */
async function submitAgain(federation: Federation, users: Users, jobId: string): Promise<void> {
  const recordOf = ({ store }: Site) => store.rollouts.get("default", jobId);
  const site = federation.living.find((each) => ownPartOf(recordOf(each))?.isLeaving === false);
  const rollout = site && recordOf(site)?.rollout;
  const job = users.submitted.get(rollout?.id ?? "");
  if (!site || !rollout || !job || !("Multiregion" in job)) return;
  const runsIt = (each: Site): boolean =>
    !each.isLost &&
    recordOf(each)?.rollout?.id === rollout.id &&
    each.store.job("default", jobId)?.version === rollout.version;
  if (!targetsOf(rollout).every(({ name }) => runsIt(federation.site(name)))) return;
  if ((await users.run(site, job)) !== rollout.id)
    throw new Violation("one start", `${jobId} v${rollout.version} is not recognised when it is submitted again`);
  federation.world.count("repeated submissions");
}
