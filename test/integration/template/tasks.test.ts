import { mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type AgentPorts,
  AgentProcess,
  conformanceFolder,
  eventLines,
  freePorts,
  isConformancePresent,
  killStrays,
  until,
  WatchedJob,
} from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-templates-"));
const CLIENT = `
client {
  enabled = true
  gc_max_allocs = 500
  gc_disk_usage_threshold = 100
  template {
    wait {
      min = "10ms"
      max = "1s"
    }
  }
}
plugin "raw_exec" {
  config { enabled = true }
}`;
const LOOP = "while :; do sleep 1 & wait; done";
let agent: AgentProcess;
let ports: AgentPorts;

function startAgent(name: string, config: string, own?: AgentPorts): Promise<AgentProcess> {
  writeFileSync(join(folder, `${name}.hcl`), `name = "${name}"\n${config}\n`);
  return AgentProcess.start(["-config", `${name}.hcl`, "-data-dir", join(folder, name)], folder, own);
}

async function startFirst(): Promise<void> {
  ports ??= await freePorts();
  agent = await startAgent("agent-one", `server { enabled = true }${CLIENT}`, ports);
}

beforeAll(startFirst);
afterAll(async () => {
  await agent.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

function run(
  id: string,
  script: string,
  blocks: readonly object[],
  task: object = {},
  node = "agent-one",
): Promise<WatchedJob> {
  const Templates = blocks.map((block) => ({ DestPath: "local/out", Splay: 0, ...block }));
  const Constraints = [{ LTarget: "${node.unique.name}", Operand: "=", RTarget: node }];
  return WatchedJob.run(agent, join(folder, node), id, script, { task: { Templates, Constraints, ...task } });
}

function offer(Name: string): Promise<WatchedJob> {
  return run(Name, "exec sleep 600", [], { Services: [{ Name, Provider: "nomad", Tags: ["blue"] }] });
}

const count = (service: string): string => `N={{ len (nomadService "${service}") }}\n`;
const INPUT = { EmbeddedTmpl: "one\n", DestPath: "local/in", Once: true };
const COPY = { EmbeddedTmpl: '{{ file "local/in" }}' };

function changeInput(job: WatchedJob, text: string): void {
  writeFileSync(join(job.folder, "new"), text);
  renameSync(join(job.folder, "new"), join(job.folder, "main/local/in"));
}

describe.concurrent("the templates of a task", () => {
  test("restart the task with a new environment when a service comes and goes", async () => {
    const job = await run("restart", "echo n=$N; exec sleep 600", [{ EmbeddedTmpl: count("blue.db"), Envvars: true }]);
    await job.prints("n=0\n");
    await offer("db");
    await job.prints("n=0\nn=1\n");
    await job.reports("Restart Signaled: Template with change_mode restart re-rendered");
    await agent.call("/v1/job/db", undefined, "DELETE");
    await job.prints("n=0\nn=1\nn=0\n");
  });

  test("cannot set environment variables so large that they would fill the agent's memory", async () => {
    const job = await run("huge-env", "true", [
      { EmbeddedTmpl: 'A={{ printf "%0600000d%0600000d" 1 2 }}', Envvars: true },
    ]);
    await job.reports("the environment files of the task are together longer than");
  });

  test("signal the task when a file changes, and are not rendered again if `once` is set", async () => {
    const blocks = [
      INPUT,
      { ...COPY, ChangeMode: "signal", ChangeSignal: "SIGUSR1" },
      { ...COPY, DestPath: "local/once", Once: true },
    ];
    const job = await run("signal", `trap 'cat local/out local/once' USR1; echo up; ${LOOP}`, blocks);
    await job.prints("up\n");
    changeInput(job, "two\n");
    await job.prints("up\ntwo\none\n");
  });

  test("run a script, and fail the task if the script fails", async () => {
    const Args = ["-c", "grep one ${NOMAD_TASK_DIR}/out"];
    const ChangeScript = { Command: "/bin/sh", Args, Timeout: 60e9, FailOnError: true, RunOnFirstRender: true };
    const job = await run("script", "exec sleep 600", [INPUT, { ...COPY, ChangeMode: "script", ChangeScript }]);
    await job.reports("Template successfully ran script /bin/sh");
    changeInput(job, "two\n");
    await job.reports("it exited with code 1");
    await job.reports("Killed");
    expect(await job.ends()).toBe("failed");
  });

  test("stop a script that takes too long", async () => {
    const ChangeScript = { Command: "/bin/sleep", Args: ["600"], Timeout: 2e8, RunOnFirstRender: true };
    const job = await run("slow", "exec sleep 600", [{ EmbeddedTmpl: "x", ChangeMode: "script", ChangeScript }]);
    await job.reports("it took more than 200ms");
    expect((await job.allocation()).ClientStatus).toBe("running");
  });

  test.skipIf(process.getuid?.() !== 0)(
    "have the requested owner and permissions, but never the setuid bit",
    async () => {
      const job = await run("owner", "true", [
        { EmbeddedTmpl: "x", DestPath: "${NOMAD_ALLOC_DIR}/x", Perms: "4750", Uid: 12, Gid: 34 },
      ]);
      await job.ends();
      expect(statSync(join(job.folder, "alloc/x"))).toMatchObject({ mode: 0o100750, uid: 12, gid: 34 });
    },
  );

  test("cannot leave the allocation through a variable (CVE-2020-27195)", async () => {
    const job = await run("escape", "true", [{ EmbeddedTmpl: "x", DestPath: "${UP}/x" }], { Env: { UP: "../.." } });
    expect(await job.reports("Task hook failed")).toContain("destination path escapes");
  });
});

interface Recorded {
  readonly name: string;
  readonly templates: readonly object[];
  readonly command?: string;
  readonly registration_error?: string;
  readonly task_state?: string;
  readonly client_status: string;
  readonly events: readonly { readonly type: string; readonly message: string }[];
  readonly stdout: string | null;
}

test.skipIf(!isConformancePresent("template-agent"))("jobs give the same events and output as in Nomad", async () => {
  const all = JSON.parse(readFileSync(join(conformanceFolder("template-agent"), "cases.json"), "utf8")) as Recorded[];
  expect(all).toHaveLength(36);
  await Promise.all(all.map(replay));
});

async function replay(one: Recorded): Promise<void> {
  const task = { Name: "t", Templates: one.templates, Env: { CUSTOM: "c-val" }, Meta: { color: "blue" } };
  const placed = WatchedJob.run(agent, join(folder, "agent-one"), `tpl-${one.name}`, one.command ?? "true", {
    task,
    group: { Name: "g" },
  });
  if (one.registration_error !== undefined) {
    const refusal = await placed.then(() => "accepted", String);
    return expect(refusal.replace(/\s+/g, " ")).toContain(one.registration_error.replace(/\s+/g, " ").trim());
  }
  const job = await placed;
  const isMissing = async (): Promise<boolean> =>
    eventLines(await job.allocation(), "t")
      .join()
      .includes("Missing");
  await (one.task_state === "pending" ? until("an event names the missing value", isMissing) : job.ends());
  const status = (await job.allocation()).ClientStatus;
  const events = (await job.allocation()).TaskStates?.["t"]?.Events.map(({ Type, DisplayMessage }) => ({
    type: Type,
    message: DisplayMessage.replace(job.folder, "<client-dir>/<alloc-id>"),
  }));
  expect([one.name, status, events]).toEqual([one.name, one.client_status, one.events]);
  await expect.poll(() => job.read("alloc/logs/t.stdout.0"), { timeout: 30_000 }).toBe(one.stdout ?? "");
}

test("a restarted agent restarts only the task whose template changed while the agent was down", async () => {
  const time = { EmbeddedTmpl: `{{ timestamp "15:04:05.000" }} ${count("none")}`, DestPath: "local/time" };
  const script = "cat local/out; exec sleep 600";
  const same = await run("same", script, [INPUT, time, { ...COPY, ChangeMode: "noop" }]);
  const changed = await run("changed", script, [INPUT, COPY]);
  await Promise.all([same.prints("one\n"), changed.prints("one\n")]);
  const rendered = same.read("main/local/time");
  await agent.kill();
  changeInput(changed, "two\n");
  await startFirst();
  await changed.prints("one\ntwo\n");
  changeInput(same, "three\n");
  await same.prints("three\n", "main/local/out");
  expect([same.read(), same.read("main/local/time")]).toEqual(["one\n", rendered]);
});

test("a client-only agent follows services, even after the server was restarted", async ({ onTestFinished }) => {
  const client = await startAgent("two", CLIENT.replace("client {", `client {\nservers = ["127.0.0.1:${ports.rpc}"]`));
  onTestFinished(() => client.kill());
  const EmbeddedTmpl = `${count("cache")}{{ range nomadServices }}{{ .Name }}{{ .Tags }}{{ end }}`;
  const job = await run("remote", "exec sleep 600", [{ EmbeddedTmpl, ChangeMode: "noop" }], {}, "two");
  await job.prints("N=0\n", "main/local/out");
  expect(await agent.stop()).toBe(0);
  await startFirst();
  await offer("cache");
  await job.prints("N=1\ncache[blue]", "main/local/out");
  expect(await client.stop()).toBe(0);
});

test("a service tag that grows too large through interpolation fails the task and not the agent", async () => {
  const Services = [{ Name: "huge", Provider: "nomad", Tags: ["${A}".repeat(300)] }];
  const job = await run("huge-tag", "exec sleep 600", [], { Env: { A: "a".repeat(1000) }, Services });
  await job.reports("insert more than");
  expect(await job.ends()).toBe("failed");
});

test("a change script does not time out because the agent was suspended", async () => {
  const pause = `sleep 0.2; kill -STOP ${agent.pid}; (sleep 4; kill -CONT ${agent.pid}) >/dev/null 2>&1 &`;
  const ChangeScript = { Command: "/bin/sh", Args: ["-c", pause], Timeout: 3e9, RunOnFirstRender: true };
  const job = await run("paused", "exec sleep 600", [{ EmbeddedTmpl: "x", ChangeMode: "script", ChangeScript }]);
  await job.reports("Template successfully ran");
});
