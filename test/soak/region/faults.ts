import type { Fault, Trial } from "../fault.ts";
import { isolate, partitionRandom } from "./partitions.ts";
import { killLeader, killRandom, killTwoOfFive, pause, pauseRandom, restartInTurn } from "./process-faults.ts";
import { restoredSnapshots } from "./restores.ts";
import { damageLastCopy, fillDisk, flipBit, freezeDisk, makeDiskReadOnly, tearTail } from "./storage-faults.ts";
import { checkEqualStates } from "./stored-state.ts";
import { checkAlive, type Disturbance, type Layout, Testbed } from "./testbed.ts";
import { Witness } from "./witness.ts";

interface Plan extends Layout {
  /** The number of rounds in a trial, unless `-rounds` sets it. */
  readonly rounds: number;
  /** Each round runs all of these. */
  readonly steps: readonly Disturbance[];
}

const shortPlan: Plan = {
  rounds: 1,
  raftMultiplier: 1,
  hasDisks: true,
  steps: [
    async (testbed) => pause(testbed, await testbed.region.leader(), 1500),
    async (testbed) => isolate(testbed, await testbed.region.leader(), "connections in", 100),
    killLeader,
    restartInTurn,
    fillDisk,
    makeDiskReadOnly,
    damageLastCopy,
  ],
};

export const shortRegionFault: Fault = {
  name: "region-short",
  what: "the servers of a region are paused, cut off, killed and restarted, and their disks fail",
  run: (trial) => disturb(trial, shortPlan),
};

export const regionFaults: readonly Fault[] = [
  long("region-kills", "random servers are killed", { rounds: 80, steps: [killRandom] }),
  long("region-partitions", "servers lose each other", { rounds: 64, steps: [partitionRandom] }),
  long("region-pauses", "servers are paused for 0.1 to 60 s", { rounds: 40, steps: [pauseRandom] }),
  long("region-disks", "disks are full, read-only or damaged", {
    rounds: 3,
    hasDisks: true,
    steps: [damageLastCopy, tearTail, makeDiskReadOnly, freezeDisk, flipBit, flipBit, flipBit, flipBit, fillDisk],
  }),
  long("region-five", "two of five servers are killed", { rounds: 4, servers: 5, steps: [killTwoOfFive] }),
  long("region-restarts", "all servers restart in turn", { rounds: 3, steps: [restartInTurn] }),
  long("region-leader", "the leader is killed", { rounds: 10, raftMultiplier: 1, steps: [killLeader] }),
  restoredSnapshots,
];

function long(name: string, what: string, plan: Plan): Fault {
  return { name, what: `${what} under load`, isLong: true, run: (trial) => disturb(trial, plan) };
}

async function disturb(trial: Trial, plan: Plan): Promise<void> {
  const testbed = await Testbed.start(trial, plan);
  const { region, network, load } = testbed;
  const witness = await Witness.start(region, await network.addPlace(), trial);
  load.start();
  trial.afterwards(() => load.stop());
  for (let round = 0; round < (trial.rounds ?? plan.rounds); round++) {
    for (const step of plan.steps) {
      await step(testbed, round);
      region.servers.forEach(checkAlive);
      load.throwFindings();
      witness.checkTask();
    }
  }
  await testbed.recovered();
  await load.stop();
  load.throwFindings();
  await load.checkNothingIsLost();
  await witness.checkNode();
  await checkEqualStates(region.servers);
}
