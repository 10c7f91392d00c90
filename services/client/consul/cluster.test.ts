import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { err, ok, Prng, Secret } from "#core/base";
import { Outages } from "#client/outages";
import { ManualTime, MemoryLogger } from "#test/clients";
import { ConsulCluster } from "./cluster.ts";
import type { ConsulApi } from "./contract.ts";

const workload = { allocId: "alloc", task: "main", service: "" };

/** Runs the rounds of a cluster on a manual clock. */
function start(answers: Partial<ConsulApi>, hasAcls = () => true) {
  const [time, logger] = [new ManualTime(), new MemoryLogger()];
  const api: Partial<ConsulApi> = {
    describe: async () => ok({ nodeName: "node", hasAcls: hasAcls(), attributes: {} }),
    services: async () => ok([]),
    catalogue: async () => ok(undefined),
    login: async () => ok({ secret: new Secret("token"), accessorId: "issued", rights: "read", ttlMs: undefined }),
    isValid: async () => ok(true),
    ...answers,
  };
  const settings = { name: "default", isConfigured: true, authMethods: { service: "", task: "" } };
  const ports = { clock: time, timers: time, random: new Prng(1), logger, outages: new Outages(time, logger) };
  const cluster = new ConsulCluster(
    { ...settings, lendsAgentToken: false, connect: async () => ok(api as ConsulApi) },
    { ...ports, agent: "agent", onFacts: () => undefined },
  );
  const stateDirectory = mkdtempSync(join(tmpdir(), "drover-cluster-"));
  onTestFinished(() => rmSync(stateDirectory, { recursive: true }));
  cluster.attach({ id: "node", stateDirectory, sign: async () => ok("identity"), isLive: () => true });
  cluster.start();
  return { cluster, time };
}

test("services that Consul keeps refusing do not keep a later one out", async () => {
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
