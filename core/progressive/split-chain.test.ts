import { expect, test } from "vitest";
import { type ChainNode, type HealthRow, TRIAL_CHECK } from "#core/mesh";
import type { TrafficSplit } from "#core/native-mesh";
import { emptySplitFacts, type Routed, withSplit } from "./split-chain.ts";

const idOf = (digit: number): string => `${digit}0000000-0000-4000-8000-000000000000`;
const [OLD, BASELINE, CANARY, STARTING] = [1, 2, 3, 4];

function row(digit: number, status = "passing"): HealthRow {
  const hiding = digit === OLD ? [] : [{ CheckID: TRIAL_CHECK, Status: "critical" }];
  return {
    Node: { Node: "", Address: "", Datacenter: "dc1" },
    Service: { ID: `_drover-task-${idOf(digit)}-api`, Service: "api", Address: "", Port: digit },
    Checks: [{ CheckID: "own", Status: status }, ...hiding],
  };
}

const split: TrafficSplit = {
  service: "api",
  canaryPercent: 5,
  canary: { name: "new", allocIds: [idOf(CANARY)] },
  baseline: { name: "old", allocIds: [idOf(BASELINE)] },
  testers: [],
  mirrorPercent: 0,
  callerNamespaces: [],
};

/** Returns the upstream of a user who routes `/docs` to another service. */
function applied(rows: readonly HealthRow[], change: Partial<TrafficSplit> = {}): Routed {
  const resolver = (Target: string): ChainNode => ({
    Type: "resolver",
    Name: Target,
    Resolver: { ConnectTimeout: "5s", Target },
  });
  const target = (name: string) => ({ ID: name, Service: name, Datacenter: "dc1", SNI: name, Name: name });
  const routes = [{ Definition: { Match: { HTTP: { PathPrefix: "/docs" } } }, NextNode: "docs" }, { NextNode: "api" }];
  const chain = {
    ServiceName: "api",
    Datacenter: "dc1",
    Protocol: "http",
    StartNode: "router",
    Nodes: {
      router: { Type: "router", Name: "api", Routes: routes } as const,
      api: resolver("api"),
      docs: resolver("docs"),
    },
    Targets: { api: target("api"), docs: target("docs") },
  };
  const routed = { chain, instances: new Map([["api", rows]]), mirror: undefined };
  return withSplit(routed, { ...split, ...change }, "dc1", emptySplitFacts()) as Routed;
}

/** Lists the weight of each subset and the instances in it that can get requests. */
function sharesOf({ chain, instances }: Routed): string[] {
  return (chain.Nodes["api"]?.Splits ?? []).map(({ Weight: weight, NextNode: next }) => {
    const rows = instances.get(chain.Nodes[next]?.Resolver?.Target ?? "") ?? [];
    const usable = rows.filter(({ Checks: checks }) => checks.every(({ Status: status }) => status === "passing"));
    return `${weight}: ${usable.map(({ Service: service }) => service.Port).join()}`;
  });
}

test("the instances are divided by their allocations, and one that is not healthy yet stays hidden", () => {
  expect(sharesOf(applied([OLD, BASELINE, CANARY, STARTING].map((each) => row(each))))).toEqual([
    "90: 1",
    "5: 2",
    "5: 3",
  ]);
});

test("a subset without healthy instances gets the weight 0 and another subset's instances", () => {
  expect(sharesOf(applied([row(OLD), row(BASELINE), row(CANARY, "critical")]))).toEqual(["95: 1", "5: 2", "0: 1"]);
  expect(sharesOf(applied([row(CANARY)]))).toEqual(["0: 3", "0: 3", "100: 3"]);
});

test("a user's route to another service still applies to testers", () => {
  const { chain } = applied([row(OLD), row(CANARY)], { testers: [{ kind: "header", name: "x-canary" }] });
  const routes = chain.Nodes[chain.StartNode]?.Routes?.map(({ Definition: definition, NextNode: next }) => [
    definition?.Match?.HTTP,
    next,
  ]);
  expect(routes).toEqual([
    [{ PathPrefix: "/docs" }, "docs"],
    [{ Header: [{ Name: "x-canary", Present: true }] }, "canary~api"],
    [undefined, "api"],
  ]);
});

test("testers take the ordinary routes while no canary is healthy", () => {
  const { chain } = applied([row(OLD), row(CANARY, "critical")], { testers: [{ kind: "header", name: "x-canary" }] });
  expect(chain.Nodes[chain.StartNode]?.Routes?.map(({ NextNode: next }) => next)).toEqual(["docs", "api"]);
});
