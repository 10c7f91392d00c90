import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import type { FederationWitness, Mutant, RegionWitness } from "./mutant.ts";
import { mutants } from "./patches.ts";

const root = new URL("../../../", import.meta.url).pathname;
const main = join(root, "dist/test/sim/main.js");
const loader = join(root, "dist/test/sim/mutants/main.js");

function witnessArguments(witness: Exclude<Mutant["witness"], RegionWitness | FederationWitness>): string[] {
  if ("script" in witness) return ["raft", "--script", join(root, "test/sim/scripts", witness.script)];
  if ("gossip" in witness) return ["gossip", "--seed", String(witness.gossip)];
  // A change to the scheduler can alter the history of a seed, so later seeds are tried too in case this one no longer
  // shows the bug.
  if ("history" in witness) return ["scheduler", "--from", String(witness.history), "--seeds", "5000"];
  if ("curves" in witness) return ["autoscaler", "--seeds", String(witness.curves)];
  if ("log" in witness) return ["log"];
  return ["raft", "--profile", witness.profile, "--seed", String(witness.seed)];
}

describe("the simulator finds every known bug that is put back", () => {
  it("needs a build", () => expect(existsSync(main)).toBe(true));

  for (const mutant of mutants) {
    const { witness } = mutant;
    // `region.test.ts` and `federation.test.ts` run their own mutants, each in one process.
    if ("region" in witness || "federation" in witness) continue;
    it(`${mutant.name} (${mutant.row}): ${mutant.what}`, () => {
      const args = [...witnessArguments(witness), "--json"];
      // This starts the loader directly, because the option `--mutant` would spawn a second process to do so.
      const options = { encoding: "utf8", env: { ...process.env, DROVER_MUTANT: mutant.name } } as const;
      const { status, stdout, stderr } = spawnSync(process.execPath, ["--import", loader, main, ...args], options);
      expect(stderr + stdout).not.toContain("matches");
      expect([2, 3], stdout.slice(-500)).toContain(status);
    });
  }
});
