import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { regionMutants } from "../mutants/region-patches.ts";
import { exitCodes } from "../output.ts";
import type { RegionResult } from "./run.ts";
import { regionFaults, type Scenario } from "./scenario.ts";
import { built, startSuite } from "./suite.ts";

const SEEDS = 200;
const CHUNK = 50;
const { folder, sim, results } = startSuite("region");
const clean: RegionResult[] = [];

function average(what: string): number {
  return clean.reduce((sum, { counts }) => sum + (counts[what] ?? 0), 0) / SEEDS;
}

for (let from = 1; from <= SEEDS; from += CHUNK)
  it(`${CHUNK} regions from seed ${from} pass all checks`, async () => {
    const found = await results(`--from ${from} --seeds ${CHUNK}`);
    expect(found.filter(({ failure }) => failure)).toEqual([]);
    clean.push(...found);
  });

it("the regions above do real work, and every kind of fault occurs in them", () => {
  expect(clean).toHaveLength(SEEDS);
  expect(regionFaults.filter((kind) => average(`fault ${kind}`) === 0)).toEqual([]);
  const least = {
    elections: 2,
    placements: 8,
    "successful rollouts": 1.5,
    "snapshots installed": 0.3,
    "nodes lost": 0.2,
  };
  for (const [what, count] of Object.entries(least)) expect(average(what), what).toBeGreaterThan(count);
});

it("a seed has the same trace when it is repeated, and the same transcript in a new process", async () => {
  const first = await results("--from 7 --seeds 3");
  expect(await results("--from 7 --seeds 3")).toEqual(first);
  const { stdout } = spawnSync(process.execPath, [join(built, "main.js"), "region", "--seed", "7"], {
    encoding: "utf8",
  });
  expect(stdout).toContain(`no violation; trace ${first[0]?.hash.toString(16)}`);
  expect(stdout).toContain("leads in term");
  expect((await sim("--seed 7")).out).toBe(stdout);
});

// A change to the server code can alter a run, so later seeds are tried too in case the pinned seed no longer shows the
// bug.
for (const { name, row, what, witness } of regionMutants)
  it(`finds the mutant ${name} (${row}): ${what}`, async () => {
    const last = (await results(`--mutant ${name} --from ${witness.region} --seeds 500`)).at(-1) as RegionResult;
    expect(last.failure).toBeDefined();
    expect(last.failure?.message).not.toContain("ReferenceError");
    if (last.seed !== witness.region) process.stdout.write(`to save time, pin ${name} to seed ${last.seed}\n`);
    if (last.seed > SEEDS) expect((await sim(`--seed ${last.seed} --json`)).code).toBe(exitCodes.clean);
  });

it("shrinks a failure and prints the command that replays it", async () => {
  const { code, out } = await sim("--mutant holdsNothing");
  const [, replay = "", file = ""] = /npm run sim -- region (--script (\S+) --mutant \w+)/.exec(out) ?? [];
  const { scenario } = JSON.parse(readFileSync(join(folder, file), "utf8")) as { scenario: Scenario };
  expect(code).toBe(exitCodes.safety);
  expect(scenario.faults.length + scenario.chores.length).toBeLessThan(3);
  expect(await sim(replay)).toEqual({ code, out: expect.stringContaining("safety: held requests") });
});
