import { expect, test } from "vitest";
import {
  type CheckVerdict,
  isOwnedBy,
  judgeCheck,
  type ListedService,
  repairOf,
  serverAddressesIn,
  serviceNameRefusal,
  type WatchedCheck,
} from "./mod.ts";

const by = { agent: "one", nodeId: "n1", accessorId: "a", isForced: false };
const wanted = {
  ID: "_drover-task-x",
  Name: "web",
  Address: "::1",
  Port: 80,
  Tags: ["a"],
  Meta: {},
  Checks: [{ CheckID: "c" }],
};

function listed(more: object = {}): ListedService {
  return {
    ...repairOf({ ...wanted, ...more }, undefined, by)!,
    Checks: [{ CheckID: "c", Status: "warning", Output: "" }],
  };
}

test("a service is registered again only after a change, and its checks keep their status", () => {
  expect(repairOf(wanted, listed(), by)).toBeUndefined();
  expect(repairOf(wanted, listed(), { ...by, accessorId: "b" })?.Checks).toEqual([{ CheckID: "c", Status: "warning" }]);
  for (const change of [{ Port: 1 }, { Tags: [] }, { Checks: [] }])
    expect(repairOf(wanted, { ...listed(), ...change }, by)).toBeDefined();
});

test("with enable_tag_override, tags set by others stay until the job changes", () => {
  const open = { ...wanted, EnableTagOverride: true };
  const changed = { ...listed(open), Tags: ["primary"] };
  expect(repairOf(open, changed, { ...by, accessorId: "b" })?.Tags).toEqual(["primary"]);
  expect(repairOf({ ...open, Tags: ["b"] }, changed, by)?.Tags).toEqual(["b"]);
});

test("a job can neither forge the owner of its service nor pose as a server", () => {
  const hostile = listed({
    ID: "_drover-task-x-rpc",
    Meta: { "drover-agent": "two", "drover-node": "n2", "drover-region": "eu" },
  });
  expect([isOwnedBy(hostile, by), isOwnedBy(hostile, { agent: "two", nodeId: "n2" })]).toEqual([true, false]);
  expect(isOwnedBy({ ...hostile, ID: hostile.ID.replace("_drover-", "_nomad-") }, by)).toBe(false);
  const instances = [hostile, { ...hostile, ID: "_drover-server-1-rpc", Port: 4647 }];
  expect(serverAddressesIn(instances, "eu", "rpc")).toEqual(["[::1]:4647"]);
  expect(serverAddressesIn(instances, "us", "rpc")).toEqual([]);
});

const results = new Map([
  ["c", { CheckID: "c", Status: "critical", Output: "refused" }],
  ["w", { CheckID: "c", Status: "warning", Output: "slow" }],
  ["n", { CheckID: "c", Status: "critical", Output: "" }],
]);

test.each([
  ["after the grace time and the limit", "cccccc", true, 3],
  ["later if Consul was unavailable", "ccc-ccc", true, 6],
  ["never for a check that has not run", "nnnnnn", true, -1],
  ["for warnings", "wwwwww", true, 3],
  ["never for ignored warnings", "wwwwww", false, -1],
])("check_restart acts %s", (_, history, restartsOnWarning, expected) => {
  const restart = { limit: 3, graceMs: 1, tasks: [] };
  const check: WatchedCheck = {
    id: "c",
    name: "c",
    intervalMs: 1,
    timeoutMs: 1,
    onUpdate: "require_healthy",
    script: undefined,
    restart,
    restartsOnWarning,
  };
  let verdict: CheckVerdict | undefined;
  const dueAtMs = history.split("").findIndex((letter, nowMs) => {
    verdict = judgeCheck(check, verdict, { result: results.get(letter), nowMs, upMs: nowMs });
    return verdict.isRestartDue;
  });
  expect(dueAtMs).toBe(expected);
});

test("a service name is refused if it is invalid, or reserved for Consul or the agents", () => {
  const names = ["consul", "Consul", "NOMAD", "web:x", "a.b", "", "a".repeat(64), "web-1", "nomad-ui"];
  expect(names.filter((name) => !serviceNameRefusal(name, ["nomad"]))).toEqual(["web-1", "nomad-ui"]);
});
