import { expect, test } from "vitest";
import { failureModes, isDeploymentActive, type Job, ownPartOf } from "#core/model";
import { type JobShape, RegionsWorld } from "#test/rollouts";

const names = ["eu", "us", "ap", "sa"];
const SEEDS = Number(process.env["DROVER_ROLLOUT_SEEDS"] ?? 10);

const textOf = (job: Job | undefined): string => String(job?.taskGroups?.[0]?.tasks?.[0]?.config?.["args"]);

/** Returns a function that checks the invariants of the rollouts. */
function invariants(world: RegionsWorld, maxParallel: number): () => void {
  const owners = new Map<number, string>();
  const texts = new Map<number, string>();
  const deployments = new Map<string, string>();
  const claim = <K>(known: Map<K, string>, key: K, value: string): void => {
    expect(known.get(key) ?? value, `the owner of ${String(key)}`).toBe(value);
    known.set(key, value);
  };
  return () => {
    let deploying = 0;
    for (const [name, { store }] of world.regions) {
      const rollout = store.rollouts.get("default", "web")?.rollout;
      if (rollout) claim(owners, rollout.version, rollout.id);
      for (const job of store.versionsOf("default", "web")) claim(texts, job.version, `${textOf(job)} ${job.stop}`);
      const own = store.deploymentsOf("default", "web").filter(({ isMultiregion }) => isMultiregion);
      for (const { jobVersion, id } of own) claim(deployments, `version ${jobVersion} in ${name}`, id);
      deploying += own.filter(({ status }) => status === "running").length;
    }
    expect(deploying).toBeLessThanOrEqual(maxParallel);
  };
}

function disturb(world: RegionsWorld, shapeOf: () => JobShape): void {
  const { random, network } = world;
  const name = names[random.below(names.length)] as string;
  const roll = random.below(10);
  if (roll < 4) world.run(name, shapeOf());
  else if (roll < 6) world.region(name).changeLeader();
  else if (roll < 7) network.cut.add(name);
  else network.cut.clear();
}

test.each(Array.from({ length: SEEDS }, (_, at) => at + 1))(
  "rollouts stay safe and come to an end although messages are lost and repeated (seed %i)",
  async (seed) => {
    const world = new RegionsWorld(names, seed);
    const { random, network } = world;
    const maxParallel = 1 + (seed % 2);
    let count = 0;
    const shapeOf = (): JobShape => {
      const first = random.below(names.length);
      return {
        regions: [...names.slice(first), ...names.slice(0, first)],
        text: String(++count),
        maxParallel,
        onFailure: failureModes[random.below(3)] ?? "",
        breaksIn: names.filter(() => random.below(8) === 0),
        update: { AutoRevert: true },
      };
    };
    world.onSecond = invariants(world, maxParallel);
    network.faultShare = 0.05;
    // Leaders also change in the middle of a submission.
    network.onSend = (name) => {
      if (name === "rollout.prepare" && random.below(15) === 0)
        queueMicrotask(() => world.region(names[random.below(names.length)] as string).changeLeader());
    };
    for (let step = 0; step < 25; step++) {
      disturb(world, shapeOf);
      await world.pass(random.below(12));
    }
    Object.assign(network, { faultShare: 0, onSend: () => {} });
    network.cut.clear();
    await world.pass(150);
    const records = [...world.regions.values()].map(({ store }) => store.rollouts.get("default", "web"));
    const parts = records.flatMap((record) => ownPartOf(record) ?? []);
    const hasFailed = parts.some(({ status }) => status === "failed");
    const unfinished = parts.filter((part) => isDeploymentActive(part) && !(hasFailed && part.status === "blocked"));
    expect(unfinished, world.takeTranscript()).toEqual([]);
    expect(records.flatMap((record) => record?.claims ?? [])).toEqual([]);
    expect(new Set(records.map((record) => record?.rollout?.id)).size).toBe(1);

    world.run("eu", { ...shapeOf(), text: "last", breaksIn: [] });
    await world.pass(60);
    for (const { store } of world.regions.values()) {
      expect(textOf(store.job("default", "web"))).toBe("last");
      expect(store.rollouts.deploymentOf("default", "web")?.status).toBe("successful");
      expect(store.rollouts.open.size).toBe(0);
    }
  },
  60_000,
);
