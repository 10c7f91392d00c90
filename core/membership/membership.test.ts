import { expect, test } from "vitest";
import { orThrow, Prng } from "#core/base";
import { bootstrap } from "#core/raft";
import {
  Autopilot,
  chooseFounders,
  chooseSuccessor,
  judgePledge,
  type Observation,
  parsePeersFile,
  recoveredClusterId,
  recoveryEntry,
  refuseServer,
  type ServerReport,
} from "./mod.ts";

const rules = {
  cleanupDeadServers: true,
  lastContactThresholdNs: 2e8,
  maxTrailingLogs: 250,
  minQuorum: 0,
  serverStabilizationTimeNs: 1e10,
  createIndex: 1,
  modifyIndex: 1,
};

function report(id: string, changes: Partial<ServerReport> = {}): ServerReport {
  const log = {
    lastIndex: 9,
    lastTerm: 2,
    mustReach: 0,
    isDiskFull: false,
    entryTypes: [1, 2],
    entryTypesOfMembers: {},
  };
  const wishes = { bootstrapExpect: 3, isNonVoter: false, hasAccessControl: false, isLeaving: false };
  return { id, name: id, address: id, clusterId: "", attempt: "", ...log, ...wishes, ...changes };
}

function seen(id: string, changes: Partial<Observation> = {}): Observation {
  const contact = { gossip: "alive", report: report(id), lastContactMs: 10, trailingEntries: 0 } as const;
  return { id, address: id, isVoter: true, isLeader: id === "a", isReplaced: false, ...contact, ...changes };
}

test("the server with the lowest id founds a cluster, and only if enough new servers agree", () => {
  const [a, b, c] = [report("a"), report("b"), report("c")];
  expect(orThrow(chooseFounders(a, [b, c])).members).toHaveLength(3);
  expect(chooseFounders(b, [a, c]).ok).toBe(false);
  expect(chooseFounders(a, [b]).ok).toBe(false);
  expect(chooseFounders(a, [b, report("c", { bootstrapExpect: 5 })]).ok).toBe(false);
  expect(chooseFounders(a, [b, c, report("d", { clusterId: "old" })]).ok).toBe(false);
});

test("restored servers found a cluster only with servers of the same backup, and join no existing one", () => {
  const [a, b] = [report("a", { backup: "x/5" }), report("b", { backup: "x/5" })];
  expect(chooseFounders(a, [b, report("c", { backup: "x/5" })]).ok).toBe(true);
  expect(chooseFounders(a, [b, report("c", { backup: "x/6" })]).ok).toBe(false);
  expect(chooseFounders(a, [b, report("c")]).ok).toBe(false);
  expect(refuseServer(b, report("d", { clusterId: "x" }), [1])).toMatch("restored from a backup");
});

test("a restored server that cannot be a founder says what to do instead of waiting for a leader", () => {
  const restored = report("a", { backup: "x/5" });
  expect(chooseFounders(restored, [report("b", { clusterId: "x" })])).toMatchObject({
    failure: { message: expect.stringMatching("b already belongs to a cluster") },
  });
  expect(chooseFounders({ ...restored, bootstrapExpect: 0 }, [])).toMatchObject({
    failure: { message: expect.stringMatching("bootstrap_expect is 0") },
  });
});

test("a pledge stays open until its cluster is founded or its coordinator reports that it has given up", () => {
  const pledge = { clusterId: "x", coordinator: "a", founders: { members: [] } };
  expect(judgePledge(pledge, [report("b")])).toBe("open");
  expect(judgePledge(pledge, [report("a", { attempt: "x" })])).toBe("open");
  expect(judgePledge(pledge, [report("a")])).toBe("abandoned");
  expect(judgePledge(pledge, [report("a", { clusterId: "x" })])).toBe("founded");
});

test("servers of other clusters and of older versions are refused", () => {
  const leader = report("a", { clusterId: "x" });
  expect(refuseServer(report("d"), leader, [1])).toBeUndefined();
  expect(refuseServer(report("d", { clusterId: "y" }), leader, [1])).toMatch("another cluster");
  expect(refuseServer(report("d"), leader, [1, 3])).toMatch("older version");
});

test("a server without access control neither joins nor founds a cluster that has it", () => {
  const [guarded, open] = [report("a", { hasAccessControl: true }), report("b", { hasAccessControl: false })];
  expect(refuseServer(open, guarded, [1])).toMatch("acl.enabled");
  expect(refuseServer(guarded, open, [1])).toBeUndefined();
  expect(() => orThrow(chooseFounders(guarded, [open, report("c")]))).toThrow("server b checks no tokens");
});

test("cloned servers with the same id do not found a cluster", () => {
  const clones = ["b", "c"].map((address) => report("a", { address }));
  expect(() => orThrow(chooseFounders(report("a"), clones))).toThrow("have the same id");
});

test("a server is promoted only after it has been healthy without a break", () => {
  const autopilot = new Autopilot();
  const changeAt = (nowMs: number, trailingEntries = 0): string | undefined => {
    const health = autopilot.observe([seen("a"), seen("b", { isVoter: false, trailingEntries })], rules, nowMs);
    return autopilot.nextChange(health, [], rules)?.type;
  };
  expect([changeAt(0), changeAt(5000, 251), changeAt(6000), changeAt(15_999)]).not.toContain("promote");
  expect(changeAt(16_000)).toBe("promote");
});

test.each<[string, string, Partial<Observation>, object, boolean]>([
  ["a failed fourth voter", "a b c", {}, {}, true],
  ["a failed third voter", "a b", {}, {}, false],
  ["a third voter that has left", "a b", { gossip: "left" }, {}, true],
  ["a third voter that was wiped", "a b", { isReplaced: true }, {}, true],
  ["a voter that min_quorum needs", "a b c", {}, { minQuorum: 4 }, false],
  ["a failed voter while the cleanup is off", "a b c", {}, { cleanupDeadServers: false }, false],
  [
    "a voter that answers although gossip says that it has left",
    "a b c",
    { gossip: "left", lastContactMs: 9 },
    {},
    false,
  ],
])("autopilot decides about the removal of %s", (_, living, changes, settings, isRemoved) => {
  const silent = seen("z", { gossip: "failed", report: undefined, lastContactMs: 9000, ...changes });
  const autopilot = new Autopilot();
  const health = autopilot.observe([...living.split(" ").map((id) => seen(id)), silent], rules, 0);
  expect(autopilot.nextChange(health, [], { ...rules, ...settings })).toEqual(
    isRemoved ? { type: "remove", server: "z" } : undefined,
  );
});

test("a server that has lost its disk is promoted only after its old id is removed", () => {
  const autopilot = new Autopilot();
  const change = (nowMs: number, ...old: Observation[]) => {
    const servers = [seen("a"), seen("b"), ...old, seen("new", { isVoter: false })];
    return autopilot.nextChange(autopilot.observe(servers, rules, nowMs), [], rules);
  };
  const old = seen("old", { address: "new", isReplaced: true, report: undefined });
  change(0, old);
  expect(change(60_000, old)).toBeUndefined();
  expect(change(62_000, { ...old, lastContactMs: 2000 })).toEqual({ type: "remove", server: "old" });
  expect(change(62_000)).toEqual({ type: "promote", server: "new" });
});

test("a leader with a full disk hands over only to a healthy voter that has room", () => {
  const full = (id: string): Observation => seen(id, { report: report(id, { isDiskFull: true }) });
  const successor = (...servers: Observation[]) => chooseSuccessor(new Autopilot().observe(servers, rules, 0));
  expect(successor(full("a"), full("b"), seen("c"))).toBe("c");
  expect(successor(seen("a"), full("b"), seen("c"))).toBeUndefined();
  expect(successor(full("a"), seen("b", { isVoter: false }), seen("c", { report: undefined }))).toBeUndefined();
});

test("recovery validates the peers file, and can be repeated after a crash", () => {
  const id = "11111111-2222-3333-4444-555555555555";
  for (const text of ["", "[]", "[null]", '["a:1"]', `[{"id":"${id}","address":"a"}]`])
    expect(parsePeersFile(text, id).ok).toBe(false);
  const configuration = orThrow(parsePeersFile(JSON.stringify([{ id, address: "a:1" }]), id));
  const state = bootstrap(configuration);
  const entry = recoveryEntry(state, configuration);
  expect(entry?.index).toBe(2);
  expect(recoveryEntry({ ...state, entries: entry ? [entry] : [] }, configuration)).toBeUndefined();
});

test("several survivors agree on a new cluster id, and a sole survivor gets a fresh id at each recovery", () => {
  const random = new Prng(1);
  const recover = (clusterId: string, ...ids: string[]): string =>
    recoveredClusterId(clusterId, { members: ids.map((id) => ({ id, address: id, suffrage: "voter" })) }, random);
  const [shared, single] = [recover("x", "a", "b"), recover("x", "a")];
  expect([shared, single]).not.toContain("x");
  expect([recover("x", "a", "b"), recover(shared, "a", "b")]).toEqual([shared, shared]);
  expect(recover(single, "a")).not.toBe(single);
});
