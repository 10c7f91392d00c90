import type { Fault, Trial } from "../fault.ts";
import { Journal } from "./journal.ts";
import { LocalLoad } from "./local-load.ts";
import { Run } from "./run.ts";
import { Testbed } from "./testbed.ts";

export const federation: Fault = {
  name: "federation",
  what: "distant regions are cut off and their leaders are killed during rollouts",
  run: disturb,
};

async function disturb(trial: Trial): Promise<void> {
  const testbed = await Testbed.start(trial);
  const journal = new Journal(trial.folder);
  const load = new LocalLoad(testbed);
  trial.afterwards(() => load.stop());
  let version = -1;
  for (let round = 0; round < (trial.rounds ?? 1); round++) {
    version = await new Run(testbed, journal, round).perform(version);
    load.throwFindings();
  }
  await load.stop();
  load.throwFindings();
}
