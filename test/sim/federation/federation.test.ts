import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { federationMutants } from "../mutants/federation-patches.ts";
import { exitCodes } from "../output.ts";
import type { RegionResult } from "../region/run.ts";
import { startSuite } from "../region/suite.ts";
import { drawFederation, federationFaults, type FederationScenario } from "./scenario.ts";

const SEEDS = 100;
const CHUNK = 25;
/** The number of seeds to try if the pinned seed no longer exposes a mutant, as can happen when server code changes. */
const SEARCH_SEEDS = 300;
const { folder, sim, results } = startSuite("federation");
const clean: RegionResult[] = [];

function total(what: string): number {
  return clean.reduce((sum, { counts }) => sum + (counts[what] ?? 0), 0);
}

for (let from = 1; from <= SEEDS; from += CHUNK)
  it(`${CHUNK} federations from seed ${from} pass all checks`, async () => {
    const found = await results(`--from ${from} --seeds ${CHUNK}`);
    expect(found.filter(({ failure }) => failure)).toEqual([]);
    clean.push(...found);
  });

it("the federations above do real work, and every kind of fault and request occurs in them", () => {
  expect(clean).toHaveLength(SEEDS);
  expect(clean.some(({ seed }) => drawFederation(seed).regions.length === 5)).toBe(true);
  const requests = ["run", "stop", "purge", "scale", "pause", "resume", "unblock", "promote", "fail", "move", "force"];
  const kinds = [...federationFaults.map((kind) => `fault ${kind}`), ...requests.map((kind) => `requests to ${kind}`)];
  expect(kinds.filter((kind) => total(kind) === 0)).toEqual([]);
  const least = {
    rollouts: 150,
    turns: 150,
    "failed deployments": 20,
    "shared writes": 100,
    handovers: 10,
    "jobs started alone": 5,
  };
  for (const [what, count] of Object.entries(least)) expect(total(what), what).toBeGreaterThan(count);
});

it("a seed has the same trace when it is repeated with a transcript", async () => {
  const { out } = await sim("--seed 7");
  expect(out).toContain(`no violation; trace ${clean[6]?.hash.toString(16)}`);
  expect(out).toContain("rolloutPrepare");
});

for (const { name, row, what, witness } of federationMutants)
  it(`finds the mutant ${name} (${row}) with the check "${witness.oracle}": ${what}`, async () => {
    let found: RegionResult | undefined;
    for (let seed = witness.federation; !found && seed < witness.federation + SEARCH_SEEDS; seed++)
      found = (await results(`--mutant ${name} --seed ${seed}`)).find(
        ({ failure }) => failure?.oracle === witness.oracle,
      );
    expect(found).toBeDefined();
    const { seed } = found as RegionResult;
    if (seed !== witness.federation) process.stdout.write(`to save time, pin ${name} to seed ${seed}\n`);
    if (seed > SEEDS) expect((await sim(`--seed ${seed} --json`)).code).toBe(exitCodes.clean);
  });

it("shrinks a failure and prints the command that replays it", async () => {
  const { code, out } = await sim("--mutant oneRegionTooMany");
  const [, replay = "", file = ""] = /npm run sim -- federation (--script (\S+) --mutant \w+)/.exec(out) ?? [];
  const { scenario } = JSON.parse(readFileSync(join(folder, file), "utf8")) as { scenario: FederationScenario };
  expect(code).toBe(exitCodes.safety);
  expect(scenario.faults.length + scenario.chores.length).toBeLessThan(3);
  expect((await sim(replay)).code).toBe(code);
});
