import { expect, test } from "vitest";
import { runScenario } from "./run.ts";
import { drawScenario, plainSettings, type Settings, type Step } from "./scenario.ts";

/** A smaller version of `npm run sim -- operations`. */
test("jobs stay available and recover, whatever operators and nodes do", async () => {
  for (let seed = 1; seed <= 25; seed++) expect(await runScenario(drawScenario(seed)), `seed ${seed}`).toBeUndefined();
}, 120_000);

/**
 * Declares a test of a scenario that once failed a check. Each step has an action, a number from which operator.ts
 * chooses its target, and the seconds until the next step. A failing test prints what happened.
 */
function replay(title: string, settings: Partial<Settings>, ...steps: Step[]): void {
  test(title, async () => {
    const lines: string[] = [];
    const scenario = { settings: { type: "service" as const, ...plainSettings, ...settings }, steps };
    expect(await runScenario(scenario, (line) => lines.push(line)), lines.join("\n")).toBeUndefined();
  });
}

replay(
  "a rollout replaces an unreachable instance before the only one that works",
  { absence: "awaited" },
  ["cut", 5, 60],
  ["release broken", 48, 10],
);

replay(
  "a drain does not take an instance for healthy just before its node reports the opposite",
  { count: 3 },
  ["drain", 68, 0],
  ["release broken", 44, 60],
);

replay(
  "a drain waits for a step of a rollout that is being written",
  {},
  ["release broken", 92, 0],
  ["drain", 31, 0],
  ["delay plans", 0, 10],
);

replay(
  "a healthy replacement stays if the original returns without being healthy",
  { absence: "replaced", startupMs: 26_000 },
  ["cut briefly", 94, 6],
  ["release", 0, 80],
);

replay(
  "an instance that fails after a failed scale-up is replaced",
  {},
  ["scale", 3, 2],
  ["fail deployment", 0, 20],
  ["fail task", 0, 2],
);

replay(
  "a lower count removes the highest indexes, even while a lower one moves",
  { count: 5 },
  ["scale", 2, 0],
  ["stop allocation", 0, 10],
);

replay(
  "a promoted canary stays instead of a duplicate that is still starting",
  { canary: 1, autoPromote: true, startupMs: 26_000 },
  ["stop job", 85, 10],
  ["release broken", 31, 20],
  ["stop job", 45, 0],
  ["release", 0, 60],
);

replay(
  "canaries are replaced under their own names",
  { count: 4, canary: 4, absence: "replaced", cpu: 1300, startupMs: 26_000 },
  ["release", 0, 6],
  ["cut briefly", 86, 2],
  ["purge node", 95, 60],
);

replay(
  "a failed rollout of a system job also withdraws the canaries of earlier ones",
  { type: "system", canary: 1, absence: "awaited" },
  ["cut briefly", 70, 6],
  ["cut briefly", 66, 4],
  ["release broken", 100, 34],
  ["release broken", 81, 2],
);

replay(
  "a system job gets a new canary on its only node",
  { type: "system", canary: 1 },
  ["purge node", 0, 2],
  ["purge node", 0, 2],
  ["purge node", 0, 2],
  ["release", 0, 10],
  ["stop allocation", 0, 60],
);

replay(
  "a rollout of a system job continues after a node has stopped its instance",
  { type: "system", absence: "exclusive", startupMs: 26_000 },
  ["release", 0, 4],
  ["cut briefly", 16, 200],
);

replay(
  "batch work that finished while it was stopped does not run a third time",
  { type: "batch" },
  ["heal", 0, 24],
  ["stop allocation", 39, 0],
  ["delay plans", 0, 34],
  ["stop allocation", 67, 2],
);

replay(
  "a drain waits for a disk whose replacement has no room because of canaries",
  { canary: 2, cpu: 2500, migratesDisk: true },
  ["release", 0, 4],
  ["drain", 1, 6],
);

replay(
  "a drain waits for a disk whose replacement is placed only after the old tasks have ended",
  { absence: "exclusive", migratesDisk: true },
  ["drain", 1, 2],
  ["delay plans", 0, 20],
);

for (const absence of ["cut", "drain"] as const)
  replay(
    `a system job finds its disk again after a ${absence}`,
    { type: "system", migratesDisk: true },
    [absence, 1, 60],
    ["collect garbage", 0, 2],
  );

replay(
  "an instance that a failed scale-up has added is replaced if it fails",
  { count: 1 },
  ["scale", 2, 2],
  ["fail deployment", 0, 20],
  ["fail task", 1, 2],
);
