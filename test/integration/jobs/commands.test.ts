/**
 * These tests run the commands for jobs against a real agent. A job that cannot run must give a clear error: before it
 * is registered if possible, and otherwise when it has failed.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { product } from "#core/base";
import { AgentProcess, checkout, drover, scriptJob, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-commands-"));
let agent: AgentProcess;

beforeAll(async () => {
  agent = await AgentProcess.start(["-dev"], folder);
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

const cli = (address: string, ...args: string[]) => drover(args, folder, address);

function job({ id = "unsupported", top = "", driver = "raw_exec", inTask = "", command = "/bin/true" }): string {
  return `job "${id}" {
  type = "batch"
  ${top}
  group "work" {
    task "main" {
      driver = "${driver}"
      ${inTask}
      config {
        command = "/bin/sh"
        args    = ["-c", "${command}"]
      }
    }
  }
}
`;
}

const files: readonly (readonly [what: string, text: string, line: number, says: string])[] = [
  [
    "an artifact in Mercurial",
    job({ inTask: 'artifact {\n source = "hg::repository"\n }' }),
    7,
    "cannot download with Mercurial",
  ],
  ["a driver that is missing", job({ driver: "lxc" }), 6, 'has no driver "lxc"'],
  [
    "a misspelt setting of its driver",
    job({}).replace("command =", "comand ="),
    9,
    'raw_exec has no setting "comand"; did you mean "command"?',
  ],
  ["a container without an image", job({ driver: "docker" }), 8, "image must be set"],
  ["a misspelt driver", job({ driver: "raw_exce" }), 6, 'Did you mean "raw_exec"?'],
];

describe.each(files)("a job with %s", (_, text, line, says) => {
  test("is refused by validate, plan and run with the line of the mistake, and not registered", async () => {
    writeFileSync(join(folder, "job.hcl"), text);
    for (const [verb, exit] of Object.entries({ validate: 1, plan: 255, run: 1 })) {
      const { code, out } = await cli(agent.address, "job", verb, "job.hcl");
      expect([verb, code]).toEqual([verb, exit]);
      expect(out).toContain(`on job.hcl line ${line}, column`);
      expect(out).toContain(says);
    }
    expect(await agent.call("/v1/jobs")).toEqual([]);
  });
});

test.each(["..", "a/b", "\\u001b[2J"])("a task named %s is refused, and the error names the line", async (name) => {
  writeFileSync(join(folder, "job.hcl"), job({}).replace('task "main"', `task "${name}"`));
  const { code, out } = await cli(agent.address, "job", "run", "job.hcl");
  expect([code, out]).toEqual([1, expect.stringContaining("on job.hcl line 5, column 10:")]);
});

test("validate finds the mistake without an agent too", async () => {
  writeFileSync(join(folder, "job.hcl"), job({ driver: "raw_exce" }));
  const { code, out } = await cli("http://127.0.0.1:1", "job", "validate", "job.hcl");
  expect([code, out]).toEqual([1, expect.stringContaining('Did you mean "raw_exec"?')]);
});

test("the API warns about an unsupported field and job run -json refuses it, and both name the field", async () => {
  const task = {
    Name: "main",
    Driver: "raw_exec",
    Config: { command: "/bin/true" },
    Artifacts: [{ GetterSource: "hg::repository" }],
  };
  const sent = { Job: { ID: "api", Name: "api", Type: "batch", TaskGroups: [{ Name: "work", Tasks: [task] }] } };
  const field = "Job.TaskGroups[0].Tasks[0].Artifacts[0]: ";
  const { Warnings } = await agent.call<{ Warnings: string }>("/v1/validate/job", sent);
  expect(Warnings).toContain(`${field}Drover ${product.version} cannot download with Mercurial`);
  writeFileSync(join(folder, "job.json"), JSON.stringify(sent));
  const { code, out } = await cli(agent.address, "job", "run", "-json", "job.json");
  expect([code, out]).toEqual([1, expect.stringContaining(field)]);
});

test("a block that has no effect causes a warning, and the job runs", async () => {
  writeFileSync(join(folder, "job.hcl"), job({ top: "all_at_once = true" }));
  const { code, out } = await cli(agent.address, "job", "run", "-detach", "job.hcl");
  expect([code, out]).toEqual([0, expect.stringContaining("does not act on all_at_once (line 3) yet")]);
});

test("the command fails if all tasks of the job fail, and the job status shows why", async () => {
  const noRestart = 'restart {\n attempts = 0\n mode = "fail"\n }';
  writeFileSync(
    join(folder, "job.hcl"),
    job({ id: "broken", inTask: noRestart, command: "echo no settings >&2; exit 3" }),
  );
  const run = await cli(agent.address, "job", "run", "job.hcl");
  expect([run.code, run.out]).toEqual([1, expect.stringContaining('Task "main": Terminated: Exit Code: 3')]);
  const [, id = ""] = /alloc logs -stderr (\w+) main/.exec(run.out) ?? [];
  expect((await cli(agent.address, "alloc", "logs", "-stderr", id, "main")).out).toContain("no settings");
  const status = await cli(agent.address, "job", "status", "broken");
  expect(status.out).toMatch(
    /Latest Failure\nAllocation {2}= \w+\nTask {8}= main\nEvent {7}= Terminated\n.*Exit Code: 3/,
  );
});

test("running an unchanged job that has failed says how to start it again, and the advice works", async () => {
  const file = join(folder, "flag");
  const restart = 'restart {\n attempts = 0\n mode = "fail"\n }';
  // By default, a replacement would start after five seconds and find the file.
  const top = "reschedule {\n attempts = 0\n unlimited = false\n }";
  const written = { id: "flag", top, inTask: restart, command: `cat ${file}` };
  writeFileSync(join(folder, "job.hcl"), job(written));
  expect((await cli(agent.address, "job", "run", "job.hcl")).code).toBe(1);
  writeFileSync(file, "");
  const again = await cli(agent.address, "job", "run", "job.hcl");
  expect([again.code, again.out]).toEqual([1, expect.stringContaining("`drover job eval -force-reschedule flag`")]);
  expect(await cli(agent.address, "job", "eval", "-force-reschedule", "flag")).toMatchObject({ code: 0 });
  await until("the work is done", async () =>
    JSON.stringify(await agent.call("/v1/job/flag/allocations")).includes('"ClientStatus":"complete"'),
  );
});

test("shell syntax in an argument gets the advice to escape it", async () => {
  writeFileSync(join(folder, "job.hcl"), job({ command: "echo ${X:-3}" }));
  expect((await cli(agent.address, "job", "validate", "job.hcl")).out).toContain('as text, write "$${"');
});

test("after Ctrl-C, job run says that the servers continue to start the job", async () => {
  writeFileSync(join(folder, "job.hcl"), job({ id: "left", command: "sleep 60" }));
  const env = { PATH: process.env["PATH"] ?? "", DROVER_ADDR: agent.address };
  const child = spawn(process.execPath, [join(checkout, "bin/drover"), "job", "run", "job.hcl"], { env, cwd: folder });
  let said = "";
  child.stderr.on("data", (chunk: Buffer) => void (said += chunk.toString()));
  child.stdout.once("data", () => child.kill("SIGINT"));
  await once(child, "close");
  expect([child.exitCode, said]).toEqual([1, expect.stringContaining("the servers continue with this change")]);
  expect(await agent.call("/v1/job/left")).toMatchObject({ Stop: false });
});

test("after Ctrl-C, job stop names the jobs that it has not stopped", async () => {
  writeFileSync(join(folder, "job.hcl"), job({ id: "a1", command: "sleep 60" }));
  await cli(agent.address, "job", "run", "-detach", "job.hcl");
  const env = { PATH: process.env["PATH"] ?? "", DROVER_ADDR: agent.address };
  const child = spawn(process.execPath, [join(checkout, "bin/drover"), "job", "stop", "a1", "a2", "a3"], { env });
  let said = "";
  child.stderr.on("data", (chunk: Buffer) => void (said += chunk.toString()));
  child.stdout.once("data", () => child.kill("SIGINT"));
  await once(child, "close");
  expect([child.exitCode, said]).toEqual([1, expect.stringContaining('these jobs were not stopped: "a2", "a3"')]);
});

test("the error for a job in a datacenter without nodes says where to look", async () => {
  writeFileSync(join(folder, "job.hcl"), job({ id: "far", top: 'datacenters = ["mars"]' }));
  const { code, out } = await cli(agent.address, "job", "run", "job.hcl");
  expect([code, out]).toEqual([2, expect.stringContaining("`drover node status` shows the datacenter and pool")]);
});

test("a system job that no node may run is not reported as a success", async () => {
  const top = 'constraint {\n attribute = "${attr.kernel.name}"\n value = "plan9"\n}';
  const text = job({ id: "everywhere", top }).replace('"batch"', '"system"');
  writeFileSync(join(folder, "job.hcl"), text);
  const { code, out } = await cli(agent.address, "job", "run", "job.hcl");
  expect([code, out]).toEqual([2, expect.stringContaining('No node may run the job "everywhere"')]);
  await cli(agent.address, "job", "stop", "everywhere");
  const started = await cli(agent.address, "job", "start", "everywhere");
  expect([started.code, started.out]).toEqual([2, expect.stringContaining("No node may run")]);
  expect((await cli(agent.address, "job", "scale", "everywhere", "0")).code).toBe(0);
  expect((await cli(agent.address, "job", "scale", "everywhere", "1")).code).toBe(2);
});

test("a revert that leaves a failed job as it is does not count as a success", async () => {
  const group = { ReschedulePolicy: { Attempts: 0, Unlimited: false } };
  for (const script of ["exit 1", "exit 2", "exit 1"])
    await agent.call("/v1/jobs", scriptJob("relapse", script, { group }));
  await until("the rollout has failed", async () => {
    const latest = await agent.call<{ JobVersion: number; Status: string } | null>("/v1/job/relapse/deployment");
    return latest?.JobVersion === 2 && latest.Status === "failed";
  });
  const { code, out } = await cli(agent.address, "job", "revert", "relapse", "0");
  expect([code, out]).toEqual([1, expect.stringContaining("The job has not changed")]);
});

test("a failed deployment does not count against a later version that has none", async () => {
  const mended = scriptJob("relapse", "exec sleep 900", { group: { Update: { MaxParallel: 0 } } });
  writeFileSync(join(folder, "job.json"), JSON.stringify(mended));
  expect(await cli(agent.address, "job", "run", "-json", "job.json")).toMatchObject({ code: 0 });
});

test("a system job that has a count of zero is not expected to run", async () => {
  writeFileSync(join(folder, "job.json"), JSON.stringify(scriptJob("idle", "true", { type: "system", count: 0 })));
  expect(await cli(agent.address, "job", "run", "-json", "job.json")).toMatchObject({ code: 0 });
});

test("a sysbatch job that no node may run does not count as done because of an earlier version", async () => {
  const run = (top: string) => {
    writeFileSync(join(folder, "job.hcl"), job({ id: "patch", top }).replace('"batch"', '"sysbatch"'));
    return cli(agent.address, "job", "run", "job.hcl");
  };
  expect(await run("")).toMatchObject({ code: 0 });
  await until("it is done", async () => (await agent.call<{ Status: string }>("/v1/job/patch")).Status === "dead");
  expect(await run('datacenters = ["mars"]')).toMatchObject({ code: 2 });
});

test.each([
  ["dispatch", "parameterized {}"],
  ["periodic force", 'periodic {\n crons = ["@yearly"]\n}'],
])("job %s fails if no node may run its sysbatch job", async (words, block) => {
  const id = words.replace(" ", "-");
  const top = `${block}\n datacenters = ["mars"]`;
  writeFileSync(join(folder, "job.hcl"), job({ id, top }).replace('"batch"', '"sysbatch"'));
  await cli(agent.address, "job", "run", "job.hcl");
  const { code, out } = await cli(agent.address, "job", ...words.split(" "), id);
  expect([code, out]).toEqual([2, expect.stringContaining("No node may run")]);
});

test("the error for a task that never started does not point to its logs", async () => {
  writeFileSync(join(folder, "job.hcl"), job({ id: "nowhere" }).replace("/bin/sh", "/no/such/program"));
  const { code, out } = await cli(agent.address, "job", "run", "job.hcl");
  expect([code, out]).toEqual([1, expect.stringContaining('"/no/such/program" could not be found')]);
  expect(out).not.toContain("alloc logs");
});

test("alloc stop says that it does not replace a failed allocation", async () => {
  const [failed] = await agent.call<{ ID: string }[]>("/v1/job/nowhere/allocations");
  expect((await cli(agent.address, "alloc", "stop", failed?.ID ?? "")).out).toContain("-reschedule replaces it now");
});

test("a job name given in place of an allocation id causes an error that suggests `job allocs`", async () => {
  const { code, out } = await cli(agent.address, "alloc", "logs", "hello");
  expect([code, out]).toEqual([
    1,
    'No allocation(s) with prefix or id "hello" found\nhint: `drover job allocs hello` lists the allocations of a job\n' +
      "hint: `drover job logs hello` shows the logs of a job\n",
  ]);
});

test("a node is found by its name, and the error for an unknown one names the command that lists the nodes", async () => {
  const [node] = await agent.call<{ ID: string; Name: string }[]>("/v1/nodes");
  const set = await cli(agent.address, "node", "eligibility", "-enable", node?.Name ?? "");
  expect([set.code, set.out]).toEqual([0, expect.stringContaining(`Node "${node?.ID}" scheduling eligibility set`)]);
  const { code, out } = await cli(agent.address, "node", "status", "second");
  expect([code, out]).toEqual([
    1,
    'No node has the name "second", or an id that begins with it\nhint: `drover node status` lists the nodes\n',
  ]);
  const evaluation = await cli(agent.address, "eval", "status", "web");
  expect([evaluation.code, evaluation.out]).toEqual([1, expect.stringContaining("`drover eval list` lists")]);
});

test("alloc logs for a parameterized job suggests the command that lists the dispatched jobs", async () => {
  writeFileSync(join(folder, "job.hcl"), job({ id: "launcher", top: "parameterized {}" }));
  expect((await cli(agent.address, "job", "run", "job.hcl")).code).toBe(0);
  const { code, out } = await cli(agent.address, "alloc", "logs", "-job", "launcher");
  expect([code, out]).toEqual([
    1,
    'No allocations for job "launcher" found\nhint: `drover job status launcher` shows what it waits for, and the jobs that it has launched\n',
  ]);
});

test("the status of a node shows the version of the job that each allocation runs", async () => {
  for (const command of ["sleep 60", "sleep 61"]) {
    writeFileSync(join(folder, "job.hcl"), job({ id: "sleep", command }));
    expect((await cli(agent.address, "job", "run", "job.hcl")).code).toBe(0);
  }
  const [node] = await agent.call<{ ID: string }[]>("/v1/nodes");
  const { out } = await cli(agent.address, "node", "status", node?.ID ?? "");
  expect(out).toMatch(/work +1 +run +running/);
});

test("alloc restart and alloc signal fail if no task of the allocation runs", async () => {
  const group = { RestartPolicy: { Attempts: 1, Interval: 3600e9, Delay: 600e9, Mode: "fail" } };
  await agent.call("/v1/jobs", scriptJob("between-attempts", "exit 3", { group }));
  const { ID } = await until("the task waits for its restart", async () => {
    const allocations = await agent.call<{ ID: string }[]>("/v1/job/between-attempts/allocations");
    return JSON.stringify(allocations).includes('"Restarts":1') && allocations[0];
  });
  for (const words of [["restart"], ["restart", "-all-tasks"], ["signal"]]) {
    const { code, out } = await cli(agent.address, "alloc", ...words, ID);
    expect([code, out]).toEqual([1, expect.stringContaining("no task of the allocation is running")]);
  }
});

test("job allocs lists the allocations of a job", async () => {
  writeFileSync(join(folder, "job.hcl"), job({ id: "listed" }));
  await cli(agent.address, "job", "run", "job.hcl");
  const [alloc] = await agent.call<{ ID: string }[]>("/v1/job/listed/allocations");
  const { code, out } = await cli(agent.address, "job", "allocs", "listed");
  expect([code, out]).toEqual([0, expect.stringMatching(new RegExp(`^ID .*\\n${alloc?.ID.slice(0, 8)} .* work `))]);
});

test("scheduler settings can be changed one at a time, and an outdated -check-index is refused", async () => {
  const set = (...args: string[]) => cli(agent.address, "operator", "scheduler", "set-config", ...args);
  const get = async () => (await cli(agent.address, "operator", "scheduler", "get-config")).out;
  expect(await get()).toContain("Scheduler Algorithm               = binpack\n");
  expect(await set("-scheduler-algorithm", "spread")).toMatchObject({ code: 0 });
  expect(await set("-pause-eval-broker", "true")).toMatchObject({ code: 0 });
  expect(await get()).toMatch(/= spread\n[^]*Pause Eval Broker +(= true)\n/);
  const late = await set("-check-index", "1", "-scheduler-algorithm", "binpack");
  expect([late.code, late.out]).toEqual([1, expect.stringContaining("check-index 1 does not match current state")]);
  const odd = await set("-pause-eval-broker", "maybe");
  expect([odd.code, odd.out]).toEqual([1, expect.stringContaining("use true or false")]);
  expect(await set("-pause-eval-broker=false")).toMatchObject({ code: 0 });
});

test("job stop needs a confirmation for a job of which only the beginning was named", async () => {
  writeFileSync(join(folder, "shop-db.hcl"), job({ id: "shop-db" }));
  await cli(agent.address, "job", "run", "-detach", "shop-db.hcl");
  expect(await cli(agent.address, "job", "stop", "-purge", "-detach", "shop")).toMatchObject({
    code: 1,
    out: expect.stringContaining('No job has the id "shop", and "shop-db" was not stopped') as string,
  });
  expect(await cli(agent.address, "job", "stop", "-purge", "-detach", "-yes", "shop")).toMatchObject({ code: 0 });
});

test("other commands change a job only if its whole id is given", async () => {
  writeFileSync(join(folder, "mail-all.hcl"), job({ id: "mail-all" }));
  await cli(agent.address, "job", "run", "-detach", "mail-all.hcl");
  const changes = ["job scale mail 0", "job restart -yes mail", "job revert mail 0", "alloc exec -job mail true"];
  for (const line of changes)
    expect(await cli(agent.address, ...line.split(" "))).toMatchObject({
      code: 1,
      out: expect.stringContaining('No job has the id "mail", and "mail-all" was not changed') as string,
    });
  expect((await cli(agent.address, "job", "stop", "-yes", "")).out).toContain("must not be empty");
  expect(await cli(agent.address, "job", "status", "mail")).toMatchObject({ code: 0 });
});

test("running a completed batch job again says that nothing was started", async () => {
  writeFileSync(join(folder, "once.hcl"), job({ id: "once" }));
  const hint = "hint: nothing was started, because the job has already completed";
  const first = await cli(agent.address, "job", "run", "once.hcl");
  expect([first.code, first.out]).toEqual([0, expect.not.stringContaining(hint)]);
  await until("it has ended", async () => (await agent.call<{ Status: string }>("/v1/job/once")).Status === "dead");
  const second = await cli(agent.address, "job", "run", "once.hcl");
  expect([second.code, second.out]).toEqual([0, expect.stringContaining(hint)]);
});

test("a command that is cut short because its output was closed does not report success", async () => {
  writeFileSync(join(folder, "unread.hcl"), job({ id: "unread" }));
  const args = [join(checkout, "bin/drover"), "job", "run", `-address=${agent.address}`, "unread.hcl"];
  const child = spawn(process.execPath, args, { cwd: folder, stdio: ["ignore", "pipe", "ignore"] });
  child.stdout.destroy();
  const [code] = await once(child, "exit");
  expect(code).toBe(141);
});

describe.runIf(existsSync("/dev/full"))("with its output on a full disk", () => {
  const program = join(checkout, "bin/drover");
  let full: number;
  beforeAll(() => void (full = openSync("/dev/full", "w")));
  afterAll(() => closeSync(full));

  test("a command fails and names the reason", () => {
    const args = [program, "node", "status", `-address=${agent.address}`];
    const { status, stderr } = spawnSync(process.execPath, args, { stdio: ["ignore", full, "pipe"] });
    expect([status, String(stderr)]).toEqual([1, expect.stringMatching(/^Cannot write the output: ENOSPC/)]);
  });

  test("an agent starts although it cannot print a warning", async () => {
    const [log, ports] = [join(folder, "full.log"), "ports {\nhttp = 0\nrpc = 0\nserf = 0\n}"];
    writeFileSync(join(folder, "full.hcl"), `enable_syslog = true\nlog_file = "${log}"\n${ports}`);
    const args = [program, "agent", "-dev", "-config", "full.hcl"];
    const child = spawn(process.execPath, args, { cwd: folder, stdio: ["ignore", full, full] });
    const exited = once(child, "exit");
    const hasStarted = () => existsSync(log) && readFileSync(log, "utf8").includes("agent started");
    await until("it has started or exited", async () => child.exitCode !== null || hasStarted());
    child.kill();
    expect(await exited).toEqual([0, null]);
  });
});
