import { Resolver } from "node:dns/promises";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, type AllocRow, drover, eventLines, scriptJob, until } from "#test/support";

/** Runs real services whose checks fail and pass. */
const folder = mkdtempSync(join(tmpdir(), "drover-checks-"));
const script = join(folder, "server.cjs");
let agent: AgentProcess;

const MILLISECOND_NS = 1_000_000;
const SECOND_NS = 1_000 * MILLISECOND_NS;
/** An HTTP server that reads the status code of each response from the file named by its first argument. */
const SERVER = `
const { readFileSync } = require("node:fs");
require("node:http")
  .createServer((request, response) => response.writeHead(Number(readFileSync(process.argv[2], "utf8"))).end("told so"))
  .listen(Number(process.env.NOMAD_PORT_http), process.env.NOMAD_IP_http);
`;

beforeAll(async () => {
  writeFileSync(script, SERVER);
  agent = await AgentProcess.start(["-dev"], folder);
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

/** Starts a server with one check. Returns a function that sets the status with which it answers. */
async function runServer(
  id: string,
  status: number,
  check: object,
  update: object = {},
): Promise<(status: number) => void> {
  const answerWith = (next: number): void => writeFileSync(statusPath(id), String(next));
  answerWith(status);
  await agent.call("/v1/jobs", serverJob(id, check, update));
  return answerWith;
}

const statusPath = (id: string): string => join(folder, `${id}.status`);

function serverJob(id: string, check: object, update: object): object {
  const http = { Name: "alive", Type: "http", Path: "/", Interval: SECOND_NS, Timeout: SECOND_NS, ...check };
  const group = {
    Networks: [{ DynamicPorts: [{ Label: "http" }] }],
    Services: [{ Name: id, PortLabel: "http", Provider: "nomad", Checks: [http] }],
    RestartPolicy: { Attempts: 3, Interval: 60 * SECOND_NS, Delay: 100 * MILLISECOND_NS, Mode: "fail" },
    Update: {
      MaxParallel: 1,
      MinHealthyTime: 100 * MILLISECOND_NS,
      HealthyDeadline: 40 * SECOND_NS,
      ProgressDeadline: 50 * SECOND_NS,
      ...update,
    },
  };
  const task = { Config: { command: process.execPath, args: [script, statusPath(id)] } };
  return scriptJob(id, "", { group, task });
}

interface Result {
  readonly Status: string;
  readonly StatusCode?: number;
  readonly Output: string;
}

interface Allocation extends AllocRow {
  readonly DeploymentStatus: { readonly Healthy: boolean | null } | null;
}

function allocationOf(id: string): Promise<Allocation> {
  return until(
    "the job has an allocation",
    async () => (await agent.call<Allocation[]>(`/v1/job/${id}/allocations`))[0],
  );
}

/** Waits until the only check of a job has this status. */
async function checkIs(id: string, status: string): Promise<Result> {
  const { ID } = await allocationOf(id);
  return until(`the check of ${id} is ${status}`, async () => {
    const results = await agent.call<Record<string, Result> | null>(`/v1/client/allocation/${ID}/checks`);
    return Object.values(results ?? {}).find(({ Status }) => Status === status);
  });
}

const instances = (query: string) => agent.call<object[]>(`/v1/service/${query}`);

test("a rollout waits until the checks pass, and until then the service lists its instance as not ready", async () => {
  const answerWith = await runServer("slow", 503, {});
  expect(await checkIs("slow", "failure")).toMatchObject({ StatusCode: 503, Output: "told so" });
  const ready = `slow?filter=${encodeURIComponent("NotReady == false")}`;
  expect([await instances("slow"), await instances(ready)]).toMatchObject([[{ NotReady: true }], []]);
  expect((await drover(["service", "info", "slow"], folder, agent.address)).out).toMatch(/ Checks\n.* failing\n$/);
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${Number(new URL(agent.address).port) + 7}`]);
  await expect(resolver.resolve4("slow.service.drover")).rejects.toMatchObject({ code: "ENODATA" });
  const { ID, DeploymentStatus } = await allocationOf("slow");
  expect(DeploymentStatus?.Healthy ?? null).toBe(null);
  answerWith(200);
  await until("the rollout succeeds", async () => {
    const { Status } = await agent.call<{ Status: string }>("/v1/job/slow/deployment");
    return Status === "successful";
  });
  await until("the instance is ready", async () => (await instances(ready)).length === 1);
  expect(await resolver.resolve4("slow.service.drover")).toEqual(["127.0.0.1"]);
  const run = async (...args: string[]) => (await drover(["alloc", ...args], folder, agent.address)).out;
  expect(await run("status", ID)).toMatch(
    /Service +Task +Name +Mode +Status\nslow +\(group\) +alive +healthiness +success\n/,
  );
  expect(await run("checks", ID)).toMatch(/^Status of 1 Nomad Service Checks\n\n[^]*Output +?= nomad: http ok\n/);
});

test("the command that starts a job says which check keeps it from becoming healthy", async () => {
  writeFileSync(statusPath("ill"), "500");
  writeFileSync(
    join(folder, "ill.json"),
    JSON.stringify(serverJob("ill", {}, { HealthyDeadline: 2 * SECOND_NS, ProgressDeadline: 0 })),
  );
  const { code, out } = await drover(["job", "run", "-json", "ill.json"], folder, agent.address);
  expect(code).toBe(1);
  const reason = 'check "alive" does not pass: 500 told so';
  expect(out.split("has failed: ")[1]).toContain(reason);
  expect((await drover(["job", "status", "ill"], folder, agent.address)).out).toContain("Latest Failure");
});

test("a task is restarted when its check has failed too often", async () => {
  const answerWith = await runServer("weak", 200, { CheckRestart: { Limit: 2, Grace: SECOND_NS } });
  await checkIs("weak", "success");
  answerWith(500);
  const restarted = await until("the task is restarted", async () => {
    const lines = eventLines(await allocationOf("weak"));
    return lines.filter((line) => line.startsWith("Started")).length === 2 && lines;
  });
  expect(restarted).toContainEqual('Restart Signaled: healthcheck: check "alive" unhealthy');
  answerWith(200);
  await checkIs("weak", "success");
});

test("the tags of an instance follow its job, and a canary has its own until it is promoted", async () => {
  const register = (tag: string, env: string): Promise<unknown> => {
    const service = { Name: "shelf", PortLabel: "1234", Provider: "nomad", Tags: [tag], CanaryTags: ["trial"] };
    const update = { MaxParallel: 1, Canary: 1, MinHealthyTime: 0, HealthyDeadline: 40 * SECOND_NS };
    const group = { Services: [service], Update: { ...update, ProgressDeadline: 50 * SECOND_NS } };
    return agent.call("/v1/jobs", scriptJob("shelf", "sleep 900", { group, task: { Env: { VERSION: env } } }));
  };
  const isTagged = (...tags: readonly string[]) =>
    until(`the instances have the tags ${tags.join()}`, async () => {
      const found = await agent.call<{ AllocID: string; Tags: string[] }[]>("/v1/service/shelf");
      return (
        found
          .map(({ Tags }) => Tags.join())
          .toSorted()
          .join() === tags.join() && found
      );
    });
  await register("red", "1");
  const [first] = await isTagged("red");
  await register("blue", "1");
  expect(await isTagged("blue")).toMatchObject([{ AllocID: first?.AllocID }]);
  await register("blue", "2");
  await isTagged("blue", "trial");
  const { ID } = await until("the canary is healthy", async () => {
    const rollout = await agent.call<{ ID: string; TaskGroups: { work: { HealthyAllocs: number } } }>(
      "/v1/job/shelf/deployment",
    );
    return rollout.TaskGroups.work.HealthyAllocs === 1 && rollout;
  });
  await agent.call(`/v1/deployment/promote/${ID}`, { DeploymentID: ID, All: true });
  const [last, ...others] = await isTagged("blue");
  expect([others, last?.AllocID === first?.AllocID]).toEqual([[], false]);
});

test("a rollout that only changes a check waits for that check, and goes back to the old version if it fails", async () => {
  const rollout = () =>
    // Null until the first evaluation has been processed.
    agent.call<{ JobVersion: number; Status: string } | null>("/v1/job/fussy/deployment");
  const isOver = (version: number) =>
    until(`the rollout of version ${version} is over`, async () => {
      const latest = await rollout();
      return latest?.JobVersion === version && latest.Status !== "running" && latest;
    });
  await runServer("fussy", 200, {});
  expect(await isOver(0)).toMatchObject({ Status: "successful" });
  const deadlines = { HealthyDeadline: 3 * SECOND_NS, ProgressDeadline: 4 * SECOND_NS, AutoRevert: true };
  await runServer("fussy", 200, { PortLabel: "9" }, deadlines);
  expect(await isOver(2)).toMatchObject({ Status: "successful" });
  const versions = await agent.call<{ Versions: { Version: number; Stable: boolean }[] }>("/v1/job/fussy/versions");
  expect(versions.Versions.map(({ Version, Stable }) => [Version, Stable])).toEqual([
    [2, true],
    [1, false],
    [0, true],
  ]);
});
