import { expect, test } from "vitest";
import { ok } from "#core/base";
import { planUpgrade, type RegionFacts, type ServerFacts } from "./plan.ts";
import { previousRelease } from "./previous-release.ts";

const [target, old] = [
  { version: "9.0.0", revision: "new" },
  { version: previousRelease.version, revision: "old" },
];

function server(name: string, changes: Partial<ServerFacts> = {}): ServerFacts {
  return { name, ...old, isLeader: name === "a", isVoter: true, isHealthy: true, ...changes };
}

function plan(changes: Partial<RegionFacts>) {
  const facts = { servers: ["a", "b", "c"].map((name) => server(name)), clients: [], failureTolerance: 1 };
  const region = ok({ ...facts, newestEntryType: 0, isAuthority: false, ...changes });
  const { Ready, Regions } = planUpgrade(target, new Map([["eu", region]]));
  return { Ready, ...Regions[0] };
}

test("non-voters are upgraded first, and the leader last", () => {
  const servers = [server("a"), server("b", target), server("c"), server("d", { isVoter: false })];
  const { Servers, ...rest } = plan({ servers });
  expect(Servers?.map(({ Name, Verdict }) => `${Name} ${Verdict}`)).toEqual([
    "d upgradable",
    "b current",
    "c upgradable",
    "a upgradable",
  ]);
  expect(rest).toMatchObject({ Ready: true, Problems: [], Warnings: [] });
});

test("an unhealthy server stops the upgrade", () => {
  const servers = [server("a"), server("b"), server("c", { isHealthy: false })];
  expect(plan({ servers })).toMatchObject({
    Ready: false,
    Problems: [expect.stringMatching("Server c is not healthy")],
  });
});

test("a client of any other release stops the upgrade, unless it is down", () => {
  const client = { name: "node", version: "0.0.1", revision: "" };
  expect(plan({ clients: [{ ...client, status: "ready" }] })).toMatchObject({
    Ready: false,
    Problems: [expect.stringMatching("Version 0.0.1")],
  });
  expect(plan({ clients: [{ ...client, status: "down" }] })).toMatchObject({
    Ready: true,
    Warnings: [expect.stringMatching("down")],
  });
});

test("a small region and clients that are ahead of their servers cause warnings", () => {
  const { Ready, Warnings } = plan({ servers: [server("a")], clients: [{ name: "node", status: "ready", ...target }] });
  expect([Ready, Warnings]).toEqual([
    true,
    [expect.stringMatching("fewer than three"), expect.stringMatching("servers first")],
  ]);
});

test("only an entry that the previous release does not know ends the way back", () => {
  expect(plan({ newestEntryType: previousRelease.entryTypeMax }).CanGoBack).toBe(true);
  expect(plan({ newestEntryType: previousRelease.entryTypeMax + 1 }).CanGoBack).toBe(false);
});
