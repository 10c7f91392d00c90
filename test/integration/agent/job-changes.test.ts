/** These tests plan, run, change, compare and revert a job with the command line and a real agent. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { AgentProcess, killStrays, scriptJob, until } from "#test/support";

const DROVER = join(import.meta.dirname, "../../../bin/drover");

const folder = mkdtempSync(join(tmpdir(), "drover-job-changes-"));
let agent: AgentProcess;

function drover(command: string, input?: string): { code: number | null; out: string; err: string } {
  const env = { ...process.env, DROVER_ADDR: agent.address, DROVER_CLI_SHOW_HINTS: "0" };
  const done = spawnSync(process.execPath, [DROVER, ...command.split(" ")], {
    cwd: folder,
    env,
    input,
    encoding: "utf8",
  });
  return { code: done.status, out: done.stdout, err: done.stderr };
}

function writeJob(name: string, argument: string, more = ""): void {
  const config = `config {\n        command = "/bin/sleep"\n        args    = ["${argument}"]\n      }`;
  const task = `task "dream" {\n      driver = "raw_exec"\n      ${config}\n      ${more}\n    }`;
  writeFileSync(join(folder, name), `job "sleep" {\n  group "bed" {\n    ${task}\n  }\n}\n`);
}

beforeAll(async () => {
  agent = await AgentProcess.start(["-dev"], folder);
});
afterAll(async () => {
  await agent.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true });
});

test("a plan shows the changes without writing anything, and its exit code is 1 if there are any", async () => {
  writeJob("sleep.hcl", "900");
  const fresh = drover("job plan sleep.hcl");
  expect(fresh.code).toBe(1);
  expect(fresh.out).toContain('+ Job: "sleep"\n+ Task Group: "bed" (1 create)\n  + Task: "dream" (forces create)\n');
  expect(fresh.out).toContain("job run -check-index 0 sleep.hcl\n");
  expect(await agent.call("/v1/jobs")).toEqual([]);
  expect(drover("job run -detach sleep.hcl").code).toBe(0);
  await until("sleep runs", async () => (await agent.call<{ Status: string }>("/v1/job/sleep")).Status === "running");
  const same = drover("job plan sleep.hcl");
  expect([same.code, same.out.split("\n")[1]]).toEqual([0, 'Task Group: "bed" (1 ignore)']);
});

test("a change appears in the plan and in the history, and can be reverted", async () => {
  writeJob("changed.hcl", "901");
  const changed = drover("job plan changed.hcl");
  expect(changed.code).toBe(1);
  expect(changed.out).toContain('+/- args[0]: "900" => "901"');
  expect(changed.out).toContain('"dream" (forces create/destroy update)');
  expect(drover("job run -detach changed.hcl").code).toBe(0);
  expect(drover("job history -p sleep").out).toContain('+/- args[0]: "900" => "901"');
  expect(drover("job revert sleep 1").err).toContain("can't revert to current version");
  expect(drover("job revert -detach sleep 0").code).toBe(0);
  const job = await agent.call<{ Version: number; TaskGroups: { Tasks: { Config: unknown }[] }[] }>("/v1/job/sleep");
  expect(job.Version).toBe(2);
  expect(job.TaskGroups[0]?.Tasks[0]?.Config).toEqual({ command: "/bin/sleep", args: ["900"] });
});

test("paging through the allocations of an evaluation or a node returns each allocation once", async () => {
  const job = scriptJob("paged", "true", { type: "batch", count: 9 });
  const { EvalID } = await agent.call<{ EvalID: string }>("/v1/jobs", job);
  const path = `/v1/evaluation/${EvalID}/allocations`;
  await until("all are placed", async () => (await agent.call<unknown[]>(path)).length === 9);
  const [node] = await agent.call<{ ID: string }[]>("/v1/nodes");
  for (const list of [path, `/v1/node/${node?.ID}/allocations`]) {
    const all = (await agent.call<{ ID: string }[]>(list)).map(({ ID }) => ID);
    const ids: string[] = [];
    for (let token: string | null = ""; token !== null && ids.length <= all.length; ) {
      const answer: Response = await fetch(`${agent.address}${list}?per_page=2&next_token=${token}`);
      ids.push(...((await answer.json()) as { ID: string }[]).map(({ ID }) => ID));
      token = answer.headers.get("x-nomad-nexttoken");
    }
    expect(ids).toEqual(all);
  }
});

test("the command for the next page repeats all options except the ACL token", async () => {
  for (const id of ["pages-1", "pages-2"]) await agent.call("/v1/jobs", scriptJob(id, "true", { type: "batch" }));
  const { out } = drover("eval list -namespace * -token secret -filter Priority!=1 -verbose -per-page 1");
  expect(out).toMatch(/ eval list -namespace '\*' -filter 'Priority!=1' -verbose -per-page 1 -page-token \S+\n$/);
});

test("the plan for a job that needs too much memory says why it cannot be placed", () => {
  writeJob("huge.hcl", "900", "resources {\n        memory = 64000000\n      }");
  const { code, out } = drover("job plan -diff=false huge.hcl");
  expect(code).toBe(1);
  expect(out).toContain("- WARNING: Failed to place all allocations.\n");
  expect(out).toContain('* Dimension "memory" exhausted on 1 nodes');
});

test("a plan has colours if they are forced, unless they are also turned off", () => {
  expect(drover("job plan -force-color huge.hcl").out).toContain("\u001b[");
  expect(drover("job plan -force-color -no-color huge.hcl").out).not.toContain("\u001b[");
});

test("validation reports all mistakes with their locations", () => {
  expect(drover("job validate sleep.hcl")).toEqual({ code: 0, out: "Job validation successful\n", err: "" });
  writeFileSync(join(folder, "wrong.hcl"), 'job "x" {\n  type = "daemon"\n  group "g" {\n    task "t" {}\n  }\n}\n');
  const wrong = drover("job validate wrong.hcl");
  expect(wrong.code).toBe(1);
  expect(wrong.err).toContain('Invalid job type: "daemon"');
  expect(wrong.err).toContain("Missing task driver");
  writeFileSync(join(folder, "broken.hcl"), 'job "x" {\n  colour = "red"\n}\n');
  const broken = drover("job validate broken.hcl");
  expect(broken.code).toBe(1);
  expect(broken.err).toContain("on broken.hcl line 2, column 3:");
  expect(drover("job plan broken.hcl").code).toBe(255);
  expect(drover("job plan nofile.hcl").err).toContain("no such file or directory");
});

test("fmt formats a file, lists its name, and changes nothing the second time", () => {
  const file = join(folder, "ugly.hcl");
  writeFileSync(file, 'job "x" {\n type="batch"\n}\n');
  expect(drover("fmt -check ugly.hcl")).toEqual({ code: 1, out: "ugly.hcl\n", err: "" });
  expect(drover("fmt ugly.hcl").out).toBe("ugly.hcl\n");
  expect(readFileSync(file, "utf8")).toBe('job "x" {\n  type = "batch"\n}\n');
  expect(drover("fmt ugly.hcl")).toEqual({ code: 0, out: "", err: "" });
  expect(drover("fmt -", "a=1\n").out).toBe("a = 1\n");
  const broken = drover("fmt broken-layout.hcl");
  expect([broken.code, broken.err.includes("no such file")]).toEqual([1, true]);
});

test("the configured limits and the default priority apply to every way of changing a job", async () => {
  const limits = "job_max_count = 3\njob_max_priority = 200\njob_default_priority = 150";
  writeFileSync(join(folder, "limits.hcl"), `server {\n${limits}\n}\n`);
  const limited = await AgentProcess.start(["-dev", "-config", join(folder, "limits.hcl")], folder);
  onTestFinished(async () => void (await limited.stop()));
  const put = async (path: string, body: object): Promise<string> =>
    (await fetch(`${limited.address}/v1/${path}`, { method: "PUT", body: JSON.stringify(body) })).text();
  const job = (Count: number, more = {}): object => {
    const Tasks = [{ Name: "t", Driver: "raw_exec", Config: { command: "/bin/true" } }];
    return {
      Job: { ID: "few", Type: "batch", Datacenters: ["none"], TaskGroups: [{ Name: "g", Count, Tasks }], ...more },
    };
  };
  for (const path of ["jobs", "job/few/plan", "validate/job"]) {
    expect(await put(path, job(4))).toMatch(/job_max_count: 4 \S+ 3/);
    expect(await put(path, job(4, { Meta: { large: "x".repeat(60_000) } }))).toMatch(/job_max_count: 4 \S+ 3/);
    expect(await put(path, job(1, { Priority: 201 }))).toContain("between [1, 200]");
  }
  expect(await put("jobs", { ...job(1), EvalPriority: 200 })).toContain("EvalID");
  expect(await limited.call("/v1/job/few")).toMatchObject({ Priority: 150 });
  expect(await put("job/few/scale", { Count: 4, Target: { Group: "g" } })).toContain("job_max_count: 4 > 3");
});

test("an agent reports that -dev enables debugging", async () => {
  expect(await agent.call("/v1/agent/self")).toMatchObject({ config: { EnableDebug: true } });
});
