import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { AgentProcess, drover, scriptJob, until } from "#test/support";

/** These tests ask a real agent why jobs do not run. */
const folder = mkdtempSync(join(tmpdir(), "drover-why-"));
let agent: AgentProcess;

beforeAll(async () => {
  writeFileSync(join(folder, "agent.hcl"), "client {\n  memory_total_mb = 4096\n}\n");
  agent = await AgentProcess.start(["-dev", "-config", "agent.hcl"], folder);
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

const cli = (...args: string[]) => drover(args, folder, agent.address);

function writeJob(id: string, memoryMib: number, top = ""): string {
  const file = join(folder, `${id}.hcl`);
  writeFileSync(
    file,
    `job "${id}" {
  type = "batch"
  ${top}
  group "work" {
    task "main" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["600"]
      }
      resources {
        memory = ${memoryMib}
      }
    }
  }
}
`,
  );
  return file;
}

test("`job why` names the allocation in the way and all obstacles on a node, and none once the job runs", async () => {
  expect(await cli("job", "run", writeJob("reports", 3000))).toMatchObject({ code: 0 });
  const run = await cli("job", "run", writeJob("web", 2000, 'datacenters = ["dc1"]'));
  expect(run).toMatchObject({ code: 2 });
  expect(run.out).toContain("hint: `drover job why web` says");
  expect((await cli("job", "status", "web")).out).toContain("hint: `drover job why web` says");

  const [reports] = await agent.call<{ ID: string; NodeID: string }[]>("/v1/job/reports/allocations");
  const [allocId, nodeId] = [reports?.ID.slice(0, 8), reports?.NodeID.slice(0, 8)];
  const why = await cli("job", "why", "we");
  expect(why.code).toBe(0);
  expect(why.out).toMatch(
    new RegExp(
      `^The only allocation has no place\\.\\n\\nTask Group "work" \\(1 without a place\\)\\n\\* ${nodeId} \\(.*\\): needs \\d+ MiB more memory\\n  free after job reports stops \\(or its allocation ${allocId} ends\\)\\n$`,
    ),
  );
  expect((await cli("node", "eligibility", "-disable", nodeId ?? "")).code).toBe(0);
  const { out } = await cli("job", "why", "web", "work", nodeId ?? "");
  expect(out).toContain(`* the node is not eligible\n  \`drover node eligibility -enable ${nodeId}\`\n* needs `);

  await cli("node", "eligibility", "-enable", nodeId ?? "");
  await cli("job", "stop", "reports");
  expect(await cli("job", "eval", "web")).toMatchObject({ code: 0 });
  expect(await cli("job", "why", "web")).toMatchObject({ out: "The only allocation runs.\n" });
  expect(await cli("job", "why", "-t", "{{.JobID}}", "web")).toMatchObject({ out: "web\n" });
});

test("a plan, an evaluation, a deployment and a stopped allocation show the same reasons as `job why`", async () => {
  const first = (path: string) =>
    until(path, async () => (await agent.call<{ ID: string; NodeID: string }[]>(path))[0]);
  await agent.call("/v1/jobs", scriptJob("stuck", "sleep 600", { group: { Update: { HealthCheck: "manual" } } }));
  const [alloc, deployment] = [await first("/v1/job/stuck/allocations"), await first("/v1/job/stuck/deployments")];
  const setEligibility = (Eligibility: string) =>
    agent.call<void>(`/v1/node/${alloc.NodeID}/eligibility`, { Eligibility });
  onTestFinished(() => setEligibility("eligible"));
  await setEligibility("ineligible");
  await agent.call(`/v1/allocation/${alloc.ID}/stop`, {});
  const evaluation = await first("/v1/evaluations?job=stuck&status=blocked");
  const answers = await Promise.all([
    cli("job", "why", "stuck"),
    cli("job", "plan", writeJob("unregistered", 10)),
    cli("eval", "status", evaluation.ID),
    cli("deployment", "status", deployment.ID),
    cli("alloc", "status", alloc.ID),
  ]);
  for (const { out } of answers) expect(out).toContain("the node is not eligible\n  `drover node eligibility -enable");
});

test("`job why` says which command starts a stopped job, and refuses an unknown group", async () => {
  await cli("job", "run", "-detach", writeJob("done", 10));
  await cli("job", "stop", "done");
  await expect
    .poll(() => cli("job", "why", "done"), { timeout: 20_000 })
    .toMatchObject({
      out: "The job is stopped.\n  Start it again with `drover job start done`.\n",
    });
  const refused = await cli("job", "why", "done", "nothing");
  expect(refused).toMatchObject({ code: 1 });
  expect(refused.out).toContain('"nothing" is neither a task group of the job nor the id of a node');
});
