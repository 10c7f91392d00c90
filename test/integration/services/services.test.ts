import { Resolver } from "node:dns/promises";
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  type AgentProcess,
  type AllocRow,
  drover,
  freeTcpPorts,
  killStrays,
  scriptJob,
  SplitRegion,
  until,
} from "#test/support";

/** Looks up the services of real tasks while the tasks start and stop. */
const folder = mkdtempSync(join(tmpdir(), "drover-services-"));
const script = join(folder, "server.cjs");
let region: SplitRegion;
let otherClient: AgentProcess;

const SECOND_NS = 1_000_000_000;
const SERVER = `
require("node:http")
  .createServer((request, response) => response.end(process.env.NOMAD_JOB_ID))
  .listen(Number(process.env.NOMAD_PORT_http), process.env.NOMAD_IP_http);
`;

interface Instance {
  readonly ID: string;
  readonly Address: string;
  readonly Port: number;
  readonly Tags: readonly string[];
  readonly JobID: string;
}

beforeAll(async () => {
  writeFileSync(script, SERVER);
  region = await SplitRegion.start(folder);
});

afterAll(async () => {
  await region.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true });
});

/** Runs an HTTP server that registers two services: one in its group and one in its task. */
async function runServer(id: string, shutdownDelaySeconds = 0): Promise<void> {
  const group = {
    Networks: [{ DynamicPorts: [{ Label: "http" }] }],
    ShutdownDelay: shutdownDelaySeconds * SECOND_NS,
    Services: [{ Name: `${id}-web`, PortLabel: "http", Provider: "nomad", Tags: ["of-${NOMAD_GROUP_NAME}", "public"] }],
  };
  const task = {
    Config: { command: process.execPath, args: [script] },
    Services: [{ Name: "${NOMAD_JOB_NAME}-${NOMAD_TASK_NAME}", PortLabel: "http", Provider: "nomad" }],
  };
  await region.server.call("/v1/jobs", scriptJob(id, "", { group, task }));
}

const instances = (name: string): Promise<Instance[]> => region.server.call<Instance[]>(`/v1/service/${name}`);

function isThere(name: string): Promise<Instance> {
  return until(`${name} is registered`, async () => (await instances(name))[0]);
}

function isGone(name: string): Promise<boolean> {
  return until(`${name} is gone`, async () => (await instances(name)).length === 0);
}

const call = async ({ Address, Port }: Instance): Promise<string> => (await fetch(`http://${Address}:${Port}/`)).text();

test("a service answers at its address, and is gone before its task is stopped", async () => {
  await runServer("shop", 30);
  const instance = await isThere("shop-web");
  expect(instance).toMatchObject({ Tags: ["of-work", "public"], JobID: "shop" });
  await until("the server answers", () => call(instance).catch(() => undefined));
  expect(await isThere("shop-main")).toMatchObject({ Port: instance.Port, Tags: [] });
  await region.server.call("/v1/job/shop", undefined, "DELETE");
  await isGone("shop-web");
  expect([await instances("shop-main"), await call(instance)]).toEqual([[], "shop"]);
});

test("an update in place that removes the last service removes its registration and its check", async () => {
  const Networks = [{ DynamicPorts: [{ Label: "http" }] }];
  const Checks = [{ Type: "tcp", Interval: SECOND_NS, Timeout: SECOND_NS }];
  const run = (...Services: object[]) =>
    region.server.call("/v1/jobs", scriptJob("last", "exec sleep 600", { group: { Networks, Services } }));
  await run({ Name: "last", PortLabel: "http", Provider: "nomad", Checks });
  await isThere("last");
  await run();
  await isGone("last");
  const allocations = await region.server.call<AllocRow[]>("/v1/job/last/allocations");
  expect(allocations).toMatchObject([{ DesiredStatus: "run" }]);
  expect(await region.server.call(`/v1/client/allocation/${allocations[0]?.ID}/checks`)).toBeNull();
  await region.server.call("/v1/job/last", undefined, "DELETE");
});

test("the commands show services and remove an instance", async () => {
  await runServer("desk");
  const { ID, Port } = await isThere("desk-web");
  const run = async (...args: string[]): Promise<string> =>
    (await drover(["service", ...args], folder, region.server.address)).out;
  expect(await run("list")).toMatch(
    /^Service Name +Tags\ndesk-main +\[\]\ndesk-web +\[of-work,public\]\nhint: .*Consul.*\n$/,
  );
  expect(await run("info", "desk-web")).toMatch(
    new RegExp(`\ndesk +\\S+:${Port} +\\[of-work,public\\] +\\S{8} +\\S{8}\n$`),
  );
  expect(await run("info", "-verbose", "desk-web")).toContain(`ID           = ${ID}\n`);
  expect(await run("delete", "desk-web", ID)).toBe("Successfully deleted service registration\n");
  expect(await run("info", "desk-web")).toMatch(
    /^No service registrations found\nhint: .*`consul catalog services`\n$/,
  );
  expect(await run("delete", "desk-web", ID)).toContain("service registration not found");
});

test("a client-only agent answers DNS queries, even while the server is unreachable", async () => {
  const [dnsPort] = (await freeTcpPorts(1)) as [number];
  appendFileSync(join(folder, "client.hcl"), `ports {\n  dns = ${dnsPort}\n}\n`);
  otherClient = await region.addClient("dns-client");
  const resolver = new Resolver({ tries: 1 });
  resolver.setServers([`127.0.0.1:${dnsPort}`]);
  await runServer("named");
  const { Port, Address } = await isThere("named-web");
  await until("the name is known", () => resolver.resolve4("named-web.service.drover").catch(() => undefined));
  const [record] = await resolver.resolveSrv("_named-web._tcp.service.drover");
  expect(record?.port).toBe(Port);
  expect(await resolver.resolve4(record?.name ?? "")).toEqual([Address]);
  await expect(resolver.resolve4("absent.named-web.service.drover")).rejects.toMatchObject({ code: "ENOTFOUND" });
  region.server.signal("SIGSTOP");
  const others = new Resolver({ tries: 1, timeout: 10_000 });
  others.setServers([`127.0.0.1:${dnsPort}`]);
  const answer = await others
    .resolve4("public.named-web.service.drover")
    .finally(() => region.server.signal("SIGCONT"));
  expect(answer).toEqual([Address]);
});

test("a blocking query returns when a service appears, and again when its node is lost", async () => {
  const wait = (index: string) => fetch(`${region.server.address}/v1/service/lone-web?wait=60s&index=${index}`);
  const before = await fetch(`${region.server.address}/v1/service/lone-web`);
  const waiting = wait(before.headers.get("x-nomad-index") ?? "");
  await runServer("lone");
  const found = await waiting;
  expect(await found.json()).toMatchObject([{ JobID: "lone" }]);
  await Promise.all([region.client.kill(), otherClient.kill()]);
  expect(await (await wait(found.headers.get("x-nomad-index") ?? "")).json()).toEqual([]);
  const [alloc] = await region.server.call<AllocRow[]>("/v1/job/lone/allocations");
  expect(alloc?.ClientStatus).toBe("lost");
});
