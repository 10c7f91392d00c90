import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ownProcess, RECORD_FILE, RunFolder, WANTED_FILE } from "#mesh/local";
import { readCallers } from "../canary/readings.ts";
import { bySubset, callersOf } from "./callers.ts";

test("adds up the requests to all targets of a subset with failover", () => {
  const counters = new Map([
    ["cluster.failover-target~0~v1.api.default.dc1.internal.x.consul", 3],
    ["cluster.failover-target~1~v1.api.default.dc1.internal.x.consul", 4],
    ["cluster.v2.api.default.dc1.internal.x.consul", 5],
  ]);
  expect(bySubset(counters)).toEqual(
    new Map([
      ["v1", 7],
      ["v2", 5],
    ]),
  );
});

test("an Envoy that does not answer counts as a caller only if it was sent a listener for the service", async () => {
  const root = join(mkdtempSync(join(tmpdir(), "drover-callers-")), "run");
  const hanging = {
    web: ["public_listener:127.0.0.1:1", "api:127.0.0.1:2"],
    api: ["public_listener:127.0.0.1:3"],
    new: [],
  };
  for (const [proxyId, listeners] of Object.entries(hanging)) {
    const folder = RunFolder.open(root, proxyId);
    if (!folder.ok) throw new Error(folder.failure.message);
    // This process stands in for an Envoy, but there is no admin interface that could answer.
    folder.value.writeFile(RECORD_FILE, JSON.stringify({ proxyId, owner: ownProcess(), envoy: ownProcess() }));
    const wanted = listeners.map((name) => ({ kind: "listener", name, version: "1" }));
    folder.value.writeFile(WANTED_FILE, JSON.stringify(wanted));
  }
  const callers = await callersOf(root, "api");
  const measured = await readCallers(root, { service: "api", from: "v1", to: "v2" });
  rmSync(join(root, ".."), { recursive: true });
  expect(callers.map(({ proxyId }) => proxyId).toSorted()).toEqual(["new", "web"]);
  expect(measured.map(({ id }) => id)).toEqual(["new", "web"]);
});
