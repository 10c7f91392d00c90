import { expect, test } from "vitest";
import type { ClusterJson } from "#envoy/envoy/config/cluster/v3/cluster";
import { chain, instance, resolver, snapshot, target, upstream } from "../samples.ts";
import { resourcesOf } from "./build.ts";

const targets = [
  target("api"),
  target("api", { ID: "second", Name: "second", Datacenter: "dc2", MeshGateway: { Mode: "local" } }),
  target("api", { ID: "third", Name: "third", Datacenter: "dc3", MeshGateway: { Mode: "remote" } }),
] as const;

function resourcesWith(count: number) {
  const rows = Array.from({ length: count }, (_, at) => instance(21_000 + at));
  const gateways = new Map([
    ["dc1", [instance(8441)]],
    ["dc3", [instance(8443), instance(8444, { address: "gateway.example" })]],
  ]);
  const of = chain("api", "http", [resolver(targets[0], { failover: targets.slice(1) })], targets);
  const instances = Object.fromEntries(targets.map(({ ID }) => [ID, rows]));
  const all = resourcesOf(snapshot([upstream(of, instances, { gateways })]));
  return (wanted: string) => all.filter(({ kind, name }) => kind === wanted && name.startsWith("failover-target"));
}

test.each([
  [0, "1s"],
  [32, "1s"],
  [33, "2s"],
  [1000, "32s"],
])("%i instances are probed every %s, gateways end to end, and the last target not at all", (count, interval) => {
  const checks = resourcesWith(count)("cluster").map(({ json }) => (json as ClusterJson).healthChecks?.[0]);
  expect(checks.map((check) => check && [check.interval, "transportSocketMatchCriteria" in check])).toEqual([
    [interval, true],
    ["1s", false],
    undefined,
  ]);
});

test("each target uses only the gateways of its own mode, and only those with an IP address", () => {
  const ports = resourcesWith(1)("endpoint").map(({ json }) => JSON.stringify(json).match(/(?<="portValue":)\d+/g));
  expect(ports).toEqual([["21000"], ["8441"], ["8443"]]);
});
