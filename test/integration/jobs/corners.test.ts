/** These tests check how a real agent responds to unusual jobs and to unusual changes to a job. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, type AllocRow, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-corners-"));
let agent: AgentProcess;

beforeAll(async () => {
  agent = await AgentProcess.start(["-dev"], folder);
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

type SentJob = { readonly ID: string } & Record<string, unknown>;

function jobOf(id: string, type: string, group = {}, task = {}): SentJob {
  const sleeper = {
    Name: "t",
    Driver: "raw_exec",
    Config: { command: "/bin/sleep", args: ["600"] },
    Resources: { CPU: 10, MemoryMB: 32 },
  };
  return { ID: id, Type: type, TaskGroups: [{ Name: "g", Tasks: [{ ...sleeper, ...task }], ...group }] };
}

async function send(path: string, job: SentJob): Promise<[status: number, text: string]> {
  const answer = await fetch(agent.address + path, { method: "PUT", body: JSON.stringify({ Job: job, Diff: true }) });
  return [answer.status, await answer.text()];
}

const allocationsOf = (job: SentJob): Promise<AllocRow[]> => agent.call(`/v1/job/${job.ID}/allocations`);
const updates = (counts: object): object => ({ Annotations: { DesiredTGUpdates: { g: counts } } });

async function run(job: SentJob, status = "running"): Promise<SentJob> {
  expect(await send("/v1/jobs", job)).toEqual([200, expect.any(String)]);
  await until(`${job.ID} is ${status}`, async () => (await allocationsOf(job))[0]?.ClientStatus === status);
  return job;
}

async function plan(job: SentJob): Promise<unknown> {
  const [status, text] = await send(`/v1/job/${job.ID}/plan`, job);
  expect(status, text).toBe(200);
  return JSON.parse(text);
}

test.concurrent("a system job with a missing command is not placed again", async () => {
  const job = jobOf("failing", "system", { RestartPolicy: { Attempts: 0 } }, { Config: { command: "/missing" } });
  expect(await plan(await run(job, "failed"))).toMatchObject(updates({ Place: 0, DestructiveUpdate: 0 }));
  expect(await allocationsOf(job)).toHaveLength(1);
});

test.concurrent.each([
  ["constraints", { Constraints: [{ LTarget: "${attr.kernel.name}", Operand: "=", RTarget: "plan9" }] }],
  ["datacenters", { Datacenters: ["dc9"] }],
])("%s that exclude the node plan a destructive update with a failed placement", async (id, change) => {
  const job = await run(jobOf(id, "service"));
  const planned = await plan({ ...job, ...change });
  expect(planned).toMatchObject(updates({ DestructiveUpdate: 1, InPlaceUpdate: 0 }));
  expect(planned).toHaveProperty("FailedTGAllocs.g");
});

test.concurrent("changing the name of a system job plans a destructive update", async () => {
  const job = await run(jobOf("renamed", "system"));
  expect(await plan({ ...job, Name: "other" })).toMatchObject(updates({ DestructiveUpdate: 1, InPlaceUpdate: 0 }));
});

test.concurrent("making a batch job periodic can be planned, but is refused at registration", async () => {
  const job = { ...(await run(jobOf("nightly", "batch"))), Periodic: { Specs: ["@daily"] } };
  expect(await plan(job)).toMatchObject({ Diff: { Objects: [{ Name: "Periodic", Type: "Added" }] } });
  expect((await send("/v1/jobs", job))[1]).toContain("cannot update non-periodic job to being periodic");
});

test.concurrent("an unchanged job with a scaling policy plans no update", async () => {
  const job = await run(jobOf("scaled", "service", { Scaling: { Max: 3 } }));
  expect(await plan(job)).toMatchObject({ Diff: { Type: "None" }, ...updates({ Ignore: 1, InPlaceUpdate: 0 }) });
});

test.concurrent("a system job with a scaling policy is refused", async () => {
  const answer = await send("/v1/jobs", jobOf("everywhere", "system", { Scaling: { Max: 3 } }));
  expect(answer).toEqual([400, "Task groups with job type system do not support scaling blocks"]);
});

test.concurrent("a vault block causes a warning if no Vault is configured", async () => {
  const [, text] = await send("/v1/validate/job", jobOf("secretive", "service", {}, { Vault: {} }));
  expect(JSON.parse(text)).toMatchObject({ Error: "", Warnings: expect.stringMatching(/vault/i) as string });
});
