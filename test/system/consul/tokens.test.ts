import { generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Logger, ok, Secret, type Timers } from "#core/base";
import { Allocation } from "#core/model";
import { empty } from "#core/schema";
import { AgentConsul } from "#client/consul";
import { Outages } from "#client/outages";
import { addressFrom, LocalAgent } from "#integrations/consul";
import { systemClock, systemRandom, systemTimers } from "#cli/platform";
import { sampleGroup, sampleTask } from "#test/models";
import { component, CONSUL_TOKEN, ConsulProcess, until } from "#test/support";
import { passing } from "./jobs.ts";

/** Time passes faster for the agent, so that the tests need not wait long for its periodic audits. */
const SPEED = 20;
const clock = { nowMs: () => systemClock.nowMs(), monotonicMs: () => systemClock.monotonicMs() * SPEED };
const timers: Timers = { ...systemTimers, after: (delayMs, run) => systemTimers.after(delayMs / SPEED, run) };
const logger: Logger = { log: () => undefined, child: () => logger };
const ports = { clock, timers, random: systemRandom, logger, outages: new Outages(clock, logger) };
const keys = generateKeyPairSync("rsa", { modulusLength: 2048 });
/** The Consul role of each live allocation, by allocation ID. */
const roles = new Map<string, string>();

let consul: ConsulProcess;
let agent: AgentConsul;
let agentToken = new Secret(CONSUL_TOKEN);

function identityOf(allocId: string): string {
  const parts = [{ alg: "RS256" }, { role: roles.get(allocId), iat: 1, exp: Math.floor(Date.now() / 1000) + 600 }];
  const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${text}.${sign("sha256", Buffer.from(text), keys.privateKey).toString("base64url")}`;
}

async function createRoles(): Promise<void> {
  const Config = {
    JWTValidationPubKeys: [keys.publicKey.export({ type: "spki", format: "pem" })],
    ClaimMappings: { role: "role" },
  };
  await consul.call("/acl/auth-method", { Name: "test", Type: "jwt", Config });
  await consul.call("/acl/binding-rule", { AuthMethod: "test", BindType: "role", BindName: "${value.role}" });
  await consul.call("/acl/policy", { Name: "reader", Rules: 'key "color" { policy = "read" }' });
  await consul.call("/acl/role", { Name: "reader", Policies: [{ Name: "reader" }] });
  await consul.call("/acl/role", { Name: "web", ServiceIdentities: [{ ServiceName: "web" }] });
}

function watchAs(role: string) {
  const [id, seen] = [randomUUID(), [] as unknown[]];
  roles.set(id, role);
  const watch = agent.watch(
    { allocation: empty(Allocation, { id }), group: sampleGroup(), task: sampleTask() },
    { path: "/kv/color", query: { raw: "" }, by: "index" },
    { changed: ({ text }) => seen.push(text), degraded: ({ code }) => seen.push(code), recovered: () => undefined },
  );
  return { id, seen, watch };
}

async function tokenOf(allocId: string): Promise<string | undefined> {
  const tokens = await consul.call<{ AccessorID: string; Description: string }[]>("/acl/tokens");
  return tokens.find(({ Description }) => Description.includes(allocId))?.AccessorID;
}

describe.skipIf(!component("consul"))("the Consul tokens of a node", () => {
  beforeAll(async () => {
    consul = await ConsulProcess.start({ acl: true });
    await createRoles();
    const address = addressFrom({ address: consul.address }, {});
    const options = { ...ports, namespace: undefined, timeoutMs: 30_000, readToken: () => agentToken };
    const connect = () => Promise.resolve(address.ok ? ok(new LocalAgent(address.value, options)) : address);
    const authMethods = { service: "test", task: "test" };
    agent = new AgentConsul(
      "test",
      [{ name: "default", isConfigured: true, lendsAgentToken: false, authMethods, connect }],
      ports,
    );
    agent.attach({
      id: "node",
      stateDirectory: consul.folder,
      sign: ({ allocId }) => Promise.resolve(ok(roles.get(allocId) === "" ? "" : identityOf(allocId))),
      isLive: (allocId) => roles.has(allocId),
    });
    agent.start();
  });

  afterAll(async () => {
    await agent.close();
    await consul.stop();
  });

  test("a shared watch outlives its tokens, and shows nothing to tasks with other permissions", async () => {
    await consul.call("/kv/color", 1);
    const first = watchAs("reader");
    await until("the first answer", () => first.seen.length > 0);
    const [second, stranger, anonymous] = [watchAs("reader"), watchAs("web"), watchAs("")];
    await until("the other answers", () => [second, stranger, anonymous].every(({ seen }) => seen.length > 0));
    first.watch[Symbol.dispose]();
    roles.delete(first.id);
    await until("the logout", async () => (await tokenOf(first.id)) === undefined);
    await consul.call("/kv/color", 2);
    await until("the change", () => second.seen.includes("2"));
    expect([second.seen, stranger.seen, anonymous.seen]).toEqual([["1", "2"], ["denied"], ["denied"]]);
    await consul.call(`/acl/token/${await tokenOf(second.id)}`, undefined, "DELETE");
    await consul.call("/kv/color", 3);
    await until("the change after a revocation", () => second.seen.includes("3"));
  });

  test("services can be registered and removed while Consul refuses the agent's token", async () => {
    agentToken = new Secret(randomUUID());
    await until("the outage", () => ports.outages.all[0]?.reason.includes("ACL not found"));
    const [id, registry] = [randomUUID(), agent.clusters.get("default")?.registry];
    roles.set(id, "web");
    const registration = {
      ID: `_drover-task-${id}-web`,
      Name: "web",
      Address: "",
      Port: 1,
      Tags: [],
      Meta: {},
      Checks: [],
    };
    const services = [{ cluster: "default", namespace: "", task: "", registration, checks: [] }];
    registry?.claim(id, { services, needsChecks: () => false, synced: () => undefined });
    await passing(consul, "web", 1);
    registry?.claim(id, undefined);
    await passing(consul, "web", 0);
    agentToken = new Secret(CONSUL_TOKEN);
    await until("the end of the outage", () => ports.outages.all.length === 0);
  });
});
