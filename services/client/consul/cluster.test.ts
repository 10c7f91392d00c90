import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { err, ok, Prng, Secret } from "#core/base";
import type { ListedService, Registration } from "#core/consul";
import { Outages } from "#client/outages";
import { sleep } from "#client/waiting";
import { ManualTime, MemoryLogger } from "#test/clients";
import { warnOfRemovedClusters } from "./abandoned.ts";
import { ConsulCluster } from "./cluster.ts";
import type { ConsulApi } from "./contract.ts";

const workload = { allocId: "alloc", task: "main", service: "" };

/** Starts a `ConsulCluster` on a manual clock. `answers` overrides methods of the fake Consul API. */
function start(answers: Partial<ConsulApi>, hasAcls = () => true, isConfigured = true) {
  const [time, logger] = [new ManualTime(), new MemoryLogger()];
  const api: Partial<ConsulApi> = {
    describe: async () => ok({ nodeName: "node", hasAcls: hasAcls(), attributes: {} }),
    services: async () => ok([]),
    catalogue: async () => ok(undefined),
    login: async () => ok({ secret: new Secret("token"), accessorId: "issued", rights: "read", ttlMs: undefined }),
    isValid: async () => ok(true),
    ...answers,
  };
  const settings = { name: "default", isConfigured, authMethods: { service: "", task: "" } };
  const ports = { clock: time, timers: time, random: new Prng(1), logger, outages: new Outages(time, logger) };
  const cluster = new ConsulCluster(
    { ...settings, lendsAgentToken: false, connect: async () => ok(api as ConsulApi) },
    { ...ports, agent: "agent", onFacts: () => undefined },
  );
  const stateDirectory = mkdtempSync(join(tmpdir(), "drover-cluster-"));
  onTestFinished(() => rmSync(stateDirectory, { recursive: true }));
  cluster.attach({ id: "node", stateDirectory, sign: async () => ok("identity"), isLive: () => true });
  cluster.start();
  return { cluster, time, logger, stateDirectory };
}

test("services that Consul keeps refusing do not starve a later one", async () => {
  const sent = new Set<string>();
  const { cluster, time } = start({
    async register({ ID }) {
      sent.add(ID);
      time.freeze(1_000);
      return err("unavailable", "refused slowly");
    },
  });
  const ids = ["a", "b", "c", "d", "e", "last"];
  const service = { Name: "web", Address: "", Port: 80, Tags: [], Meta: {}, Checks: [] };
  cluster.registry.advertise(ids.map((ID) => ({ ...service, ID })));
  await time.pass(10_000);
  expect([...sent]).toEqual(ids);
});

/** Registers a service, and returns it as Consul would list it. */
async function registered(): Promise<Registration[]> {
  const sent: Registration[] = [];
  const { cluster, time } = start({ register: async (registration) => ok(sent.push(registration)) });
  const service = { ID: "_drover-web", Name: "web", Address: "", Port: 80, Tags: [], Meta: {}, Checks: [] };
  cluster.registry.advertise([service]);
  await time.pass(100);
  return sent.slice(0, 1);
}

test("a removal that Consul refuses is retried after a pause, and not in every round", async () => {
  const listed = (await registered()).map((service) => ({ ...service, Checks: [] }));
  let attempts = 0;
  const { cluster, time } = start({
    services: async () => ok(listed),
    deregister: async () => err("invalid", `refusal ${++attempts}`),
  });
  for (let round = 0; round < 40; round++) {
    cluster.registry.advertise([]);
    await time.pass(100);
  }
  expect(attempts).toBe(2);
});

test("a service that is left only in the catalog is removed within 14 seconds", async () => {
  const ghosts = (await registered()).map((service) => ({ ...service, Checks: [] }));
  let catalog: typeof ghosts = [];
  const { time } = start({ catalogue: async () => ok(catalog), removeFromCatalogue: async () => ok((catalog = [])) });
  for (let round = 0; round < 20; round++) {
    catalog = ghosts;
    expect(catalog).toHaveLength(1);
    await time.pass(14_000);
    expect(catalog).toEqual([]);
  }
});

test("a running workload logs in when Consul's ACLs are switched on", async () => {
  let hasAcls = false;
  const { cluster, time } = start({}, () => hasAcls);
  const session = cluster.logins.request(workload);
  await time.pass(1_000);
  expect(session.login?.accessorId).toBe("");
  hasAcls = true;
  await time.pass(15_000);
  expect(session.login?.accessorId).toBe("issued");
});

test("Consul's leader is asked only about a token that seems to be revoked", async () => {
  const modes = new Set<string>();
  let isKnownToFollower = true;
  const { cluster, time } = start({
    async isValid(_, mode) {
      modes.add(mode);
      return ok(mode === "consistent" || isKnownToFollower);
    },
  });
  const session = cluster.logins.request(workload);
  await time.pass(15_000);
  expect([...modes]).toEqual(["stale"]);
  const { login } = session;
  isKnownToFollower = false;
  await time.pass(15_000);
  expect([...modes]).toEqual(["stale", "consistent"]);
  expect(session.login).toBe(login);
});

/** Returns the claim of an allocation with this number of services. Each service has two script checks. */
function claimOf(allocId: string, count: number) {
  const services = Array.from({ length: count }, (_, index) => {
    const ID = `_drover-task-${allocId}-${index}`;
    const Checks = [{ CheckID: `${ID}-a` }, { CheckID: `${ID}-b` }];
    const registration = { ID, Name: `web-${index}`, Address: "", Port: 80, Tags: [], Meta: {}, Checks };
    return { cluster: "default", namespace: "", task: "", registration, checks: [] };
  });
  const checkIds = services.flatMap(({ registration }) => registration.Checks.map(({ CheckID }) => CheckID));
  return { services, checkIds, needsChecks: () => false, synced: () => undefined };
}

const [large, small] = ["a".repeat(36), "b".repeat(36)];

function asListed(registration: Registration): ListedService {
  const Checks = registration.Checks.map(({ CheckID }) => ({ CheckID, Status: "critical", Output: "" }));
  return { ...registration, Checks };
}

test("a job of the maximum size and a small job do not starve each other of requests to Consul", async () => {
  const [listed, reported] = [new Map<string, ListedService>(), new Set<string>()];
  const slowly = (change: () => unknown) => sleep(time, 50).then(() => ok(change()));
  const { cluster, time } = start({
    services: async () => ok([...listed.values()]),
    register: (registration) => slowly(() => listed.set(registration.ID, asListed(registration))),
    deregister: (id) => slowly(() => listed.delete(id)),
    updateCheck: ({ CheckID }) => slowly(() => reported.add(CheckID)),
  });
  const [{ registry }, many, few] = [cluster, claimOf(large, 100), claimOf(small, 1)];
  // This Consul keeps listing the checks as critical, so their results are due in every round.
  for (const id of [...many.checkIds, ...few.checkIds]) registry.reportScript(id, { Status: "passing", Output: "" });
  registry.claim(large, many);
  for (const waitMs of [1_000, 30_000]) {
    await time.pass(waitMs);
    for (const id of few.checkIds) reported.delete(id);
    registry.claim(small, few);
    await time.pass(1_500);
    expect([...reported]).toEqual(expect.arrayContaining(few.checkIds));
    registry.claim(small, undefined);
    await time.pass(600);
    expect(listed.has(`_drover-task-${small}-0`)).toBe(false);
  }
  expect(reported.size).toBe(202);
});

test("a service reports a refused script result as its problem until Consul accepts a result", async () => {
  const listed: ListedService[] = [];
  let isRefused = true;
  const { cluster, time } = start({
    services: async () => ok(listed),
    register: async (registration) => ok(listed.push(asListed(registration))),
    updateCheck: async () => (isRefused ? err("invalid", "refused") : ok(undefined)),
  });
  const id = `_drover-task-${small}-0`;
  cluster.registry.claim(small, claimOf(small, 1));
  cluster.registry.reportScript(`${id}-a`, { Status: "passing", Output: "" });
  await time.pass(10_000);
  expect(cluster.registry.stateOf(id).problem).toBe("refused");
  isRefused = false;
  await time.pass(10_000);
  expect(cluster.registry.stateOf(id).problem).toBeUndefined();
});

/** Logs 100 tasks in, and then collects the tokens that are checked. */
async function withManyTokens(answers: Partial<ConsulApi> = {}) {
  const checked: Secret[] = [];
  const { cluster, time } = start({ ...answers, isValid: async (token) => ok(checked.push(token) > 0) });
  for (let index = 0; index < 100; index++) cluster.logins.request({ ...workload, task: `task-${index}` });
  await time.pass(1_000);
  checked.length = 0;
  return { cluster, time, checked };
}

test("tokens are checked a few at a time in rotation, and all after an outage", async () => {
  let isAway = false;
  const { time, checked } = await withManyTokens({
    services: async () => (isAway ? err("unavailable", "away") : ok([])),
  });
  await time.pass(14_000);
  expect(checked).toHaveLength(8);
  await time.pass(170_000);
  expect(new Set(checked).size).toBe(100);
  isAway = true;
  await time.pass(6_000);
  [isAway, checked.length] = [false, 0];
  await time.pass(7_000);
  expect(new Set(checked).size).toBe(100);
});

test("a token is checked at once if Consul denies a watch or a registration", async () => {
  const { cluster, time, checked } = await withManyTokens({ register: async () => err("denied", "ACL not found") });
  const shared = cluster.logins.request({ ...workload, task: "task-99" }).login?.secret;
  cluster.logins.doubtShared(shared);
  await time.pass(100);
  expect(checked.map((token) => token === shared)).toEqual([true]);
  cluster.registry.claim(small, claimOf(small, 1));
  await time.pass(200);
  const own = cluster.logins.request({ allocId: small, task: "", service: "web-0" }).login?.secret;
  // The token is checked once as part of the login, and once more after the denial.
  expect(checked.filter((token) => token === own)).toHaveLength(2);
});

test("an agent without a consul block warns once about leftover services, and does not report a recovery", async () => {
  const { cluster, time, logger } = start({ describe: async () => err("unavailable", "away") }, () => true, false);
  cluster.registry.claim(small, claimOf(small, 1));
  await time.pass(2_000);
  cluster.registry.claim(small, undefined);
  await time.pass(60_000);
  expect(logger.lines).toEqual([
    expect.stringContaining("is unavailable"),
    expect.stringContaining("cannot remove the services"),
  ]);
});

test("an agent warns about the tokens of a cluster that was removed from its configuration", async () => {
  const { cluster, time, logger, stateDirectory } = start({});
  cluster.logins.request(workload);
  await time.pass(1_000);
  warnOfRemovedClusters(stateDirectory, new Map([["default", cluster]]), { logger, timers: time });
  warnOfRemovedClusters(stateDirectory, new Map(), { logger, timers: time });
  expect(logger.lines).toEqual([expect.stringContaining('cluster "default", and cannot log out 1 token;')]);
});
