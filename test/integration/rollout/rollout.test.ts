/** These tests roll out jobs with a real agent, as a pipeline would: with `job run` and its exit code. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, type AgentPorts, type CommandResult, drover, freePorts, killStrays, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-rollout-"));
let ports: AgentPorts;
let agent: AgentProcess;
let startedAtMs = 0;

function start(): Promise<AgentProcess> {
  startedAtMs = Date.now();
  return AgentProcess.start(["-config", "agent.hcl", "-data-dir", join(folder, "data")], folder, ports);
}

beforeAll(async () => {
  writeFileSync(
    join(folder, "agent.hcl"),
    'server { enabled = true }\nclient { enabled = true }\nplugin "raw_exec" {\n  config { enabled = true }\n}\n',
  );
  ports = await freePorts();
  agent = await start();
});

afterAll(async () => {
  await agent.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true });
});

/** Runs a job with three instances that are never rescheduled. A different script makes a new version. */
function run(id: string, script: string, update: string, ...options: string[]): Promise<CommandResult> {
  return runRescheduled(id, script, update, "attempts = 0\nunlimited = false", ...options);
}

/** Runs a job whose failed instances are replaced as `reschedule` says. */
function runRescheduled(
  id: string,
  script: string,
  update: string,
  reschedule: string,
  ...options: string[]
): Promise<CommandResult> {
  const minHealthyTime = options.includes("-detach") ? "1s" : "200ms";
  const text = `job "${id}" {
  group "web" {
    count = 3
    update {
      min_healthy_time  = "${minHealthyTime}"
      healthy_deadline  = "30s"
      progress_deadline = "40s"
      ${update}
    }
    reschedule {
      ${reschedule}
    }
    restart {
      attempts = 0
      mode     = "fail"
    }
    task "main" {
      driver       = "raw_exec"
      kill_timeout = "1s"
      config {
        command = "/bin/sh"
        args    = ["-c", ${JSON.stringify(script)}]
      }
      resources {
        cpu    = 20
        memory = 16
      }
    }
  }
}
`;
  writeFileSync(join(folder, `${id}.hcl`), text);
  return drover(["job", "run", ...options, `${id}.hcl`], folder, agent.address);
}

interface DeploymentRow {
  readonly JobVersion: number;
  readonly Status: string;
  readonly StatusDescription: string;
}

const deploymentsOf = (id: string): Promise<DeploymentRow[]> => agent.call(`/v1/job/${id}/deployments`);

/** The versions of the instances that should run. */
async function versionsOf(id: string): Promise<number[]> {
  const allocs = await agent.call<{ JobVersion: number; DesiredStatus: string }[]>(`/v1/job/${id}/allocations`);
  return allocs.filter(({ DesiredStatus }) => DesiredStatus === "run").map(({ JobVersion }) => JobVersion);
}

test("a new version replaces the old one in steps, and its job becomes stable", async () => {
  expect((await run("rolling", "sleep 900", "max_parallel = 1")).code).toBe(0);
  const second = await run("rolling", "sleep 901", "max_parallel = 1");
  expect([second.code, second.out]).toEqual([0, expect.stringContaining("Deployment completed successfully")]);
  expect(await versionsOf("rolling")).toEqual([1, 1, 1]);
  expect(await agent.call("/v1/job/rolling")).toMatchObject({ Version: 1, Stable: true });
  const status = await drover(["job", "status", "rolling"], folder, agent.address);
  expect(status.out).toMatch(/Latest Deployment\nID +=.*\nStatus +=/);
});

test("a canary runs beside the old version until it is promoted", async () => {
  const update = "canary = 1\nmax_parallel = 3";
  expect((await run("bird", "sleep 900", update)).code).toBe(0);
  const second = await run("bird", "sleep 901", update);
  expect([second.code, second.out]).toEqual([0, expect.stringContaining("`drover job promote bird` continues")]);
  expect((await versionsOf("bird")).toSorted((left, right) => left - right)).toEqual([0, 0, 0, 1]);
  const promoted = await drover(["job", "promote", "bird"], folder, agent.address);
  expect([promoted.code, promoted.out]).toEqual([0, expect.stringContaining("Deployment completed successfully")]);
  expect(await versionsOf("bird")).toEqual([1, 1, 1]);
});

test("a failed version is reverted to the last stable one, and the command says why it failed", async () => {
  expect((await run("frail", "sleep 900", "auto_revert = true")).code).toBe(0);
  const second = await run("frail", "echo no settings >&2; exit 3", "auto_revert = true");
  expect([second.code, second.out]).toEqual([
    1,
    expect.stringContaining("Failed due to unhealthy allocations - rolling back to job version 0"),
  ]);
  expect(second.out).toContain("Exit Code: 3");
  await until("the old version runs again", async () =>
    (await deploymentsOf("frail")).some(({ JobVersion, Status }) => JobVersion === 2 && Status === "successful"),
  );
  expect(await versionsOf("frail")).not.toContain(1);
});

test("a program that does not exist, or a lack of room, ends the command at once with the reason", async () => {
  expect((await run("absent", "sleep 900", "")).code).toBe(0);
  const text = readFileSync(join(folder, "absent.hcl"), "utf8");
  writeFileSync(join(folder, "absent.hcl"), text.replace("/bin/sh", "/no/such/program"));
  const absent = await drover(["job", "run", "absent.hcl"], folder, agent.address);
  expect([absent.code, absent.out]).toEqual([1, expect.stringContaining('"/no/such/program" could not be found')]);
  expect(absent.out).not.toContain("alloc logs");
  writeFileSync(join(folder, "absent.hcl"), text.replace("memory = 16", "memory = 99999999"));
  const large = await drover(["job", "run", "absent.hcl"], folder, agent.address);
  expect([large.code, large.out]).toEqual([2, expect.stringContaining('Dimension "memory" exhausted')]);
});

test("a rollout continues after its server was killed", async () => {
  expect((await run("tough", "sleep 900", "max_parallel = 1")).code).toBe(0);
  expect((await run("tough", "sleep 901", "max_parallel = 1", "-detach")).code).toBe(0);
  for (let kill = 1; kill <= 2; kill++) {
    await until(
      `step ${kill}`,
      async () => (await versionsOf("tough")).filter((version) => version === 1).length >= kill,
    );
    await agent.kill();
    agent = await start();
  }
  await until("the rollout ends", async () =>
    (await deploymentsOf("tough")).every(({ Status }) => Status !== "running"),
  );
  expect(await deploymentsOf("tough")).toMatchObject([{ Status: "successful" }, { Status: "successful" }]);
  expect(await versionsOf("tough")).toEqual([1, 1, 1]);
});

const reschedule = 'delay = "5s"\ndelay_function = "constant"';

test("instances that fail twice are replaced until they work, and the rollout succeeds", async () => {
  const tries = join(folder, "tries-$NOMAD_ALLOC_INDEX");
  const script = `echo >> "${tries}"; [ $(wc -l < "${tries}") -gt 2 ] || exit 3; sleep 900`;
  const result = await runRescheduled("stubborn", script, "max_parallel = 3", `unlimited = true\n${reschedule}`);
  expect([result.code, result.out]).toEqual([0, expect.stringContaining("Deployment completed successfully")]);
  expect(result.out).toContain('Task "main": Terminated: Exit Code: 3');
  const allocs = await agent.call<ReplacedRow[]>("/v1/job/stubborn/allocations");
  expect(allocs.map(({ ClientStatus }) => ClientStatus).toSorted()).toEqual([
    ...Array<string>(6).fill("failed"),
    ...Array<string>(3).fill("running"),
  ]);
  const running = allocs.filter(({ ClientStatus }) => ClientStatus === "running");
  expect(running.map(({ RescheduleTracker }) => RescheduleTracker?.Events.length)).toEqual([2, 2, 2]);
});

interface ReplacedRow {
  readonly ClientStatus: string;
  readonly RescheduleTracker: { readonly Events: readonly unknown[] } | null;
}

test("instances that always fail are replaced only as often as the job allows", async () => {
  const limit = `attempts = 1\ninterval = "1h"\nunlimited = false\n${reschedule}`;
  const result = await runRescheduled("hopeless", "exit 3", "max_parallel = 3", limit);
  expect([result.code, result.out]).toEqual([1, expect.stringContaining("Failed due to unhealthy allocations")]);
  await until("no evaluation is left", async () =>
    (await agent.call<{ Status: string }[]>("/v1/job/hopeless/evaluations")).every(
      ({ Status }) => Status !== "pending",
    ),
  );
  expect(await agent.call<ReplacedRow[]>("/v1/job/hopeless/allocations")).toHaveLength(6);
});

test("the status of a job and of a failed instance say when the next attempt is", async () => {
  const patient = 'attempts = 2\ninterval = "9h"\nunlimited = false\ndelay = "1h"\ndelay_function = "constant"';
  await runRescheduled("patient", "exit 3", "max_parallel = 3", patient, "-detach");
  const show = async (...args: string[]): Promise<string> => (await drover(args, folder, agent.address)).out;
  await until("the instances wait for their replacement", async () =>
    (await show("job", "status", "patient")).includes("Future Rescheduling Attempts"),
  );
  expect(await show("job", "status", "patient")).toMatch(
    /Task Group +Eval ID +Eval Time\nweb +\w{8} +(59m\d+s|1h) from now/,
  );
  const [alloc] = await agent.call<{ ID: string }[]>("/v1/job/patient/allocations");
  const status = await show("alloc", "status", alloc?.ID ?? "");
  expect(status).toMatch(/Reschedule Attempts += 0\/2\nReschedule Eligibility += (59m\d+s|1h) from now/);
});

test("the command also gives the reason if the deadline passes before an instance counts as unhealthy", async () => {
  // A new leader does not enforce progress deadlines during its first 30 seconds, so wait until that time has passed.
  // The tests above usually take longer than that.
  await sleep(Math.max(0, startedAtMs + 32_000 - Date.now()));
  expect((await run("late", "trap '' INT; sleep 900 & wait", "")).code).toBe(0);
  const text = readFileSync(join(folder, "late.hcl"), "utf8")
    .replace("trap '' INT; sleep 900 & wait", "exit 3")
    .replace('healthy_deadline  = "30s"', 'healthy_deadline  = "3s"')
    .replace('progress_deadline = "40s"', 'progress_deadline = "4s"')
    .replace(
      "attempts = 0\n      mode     =",
      'attempts = 9\n      interval = "9h"\n      delay    = "1h"\n      mode     =',
    )
    // The new instance has to wait until the old one has been killed.
    .replace('kill_timeout = "1s"', 'kill_timeout = "2s"');
  writeFileSync(join(folder, "late.hcl"), text);
  const result = await drover(["job", "run", "late.hcl"], folder, agent.address);
  expect([result.code, result.out]).toEqual([1, expect.stringContaining("Failed due to progress deadline")]);
  expect(result.out.split("has failed: ")[1]).toContain('Task "main": Terminated: Exit Code: 3');
});

test("a rollout that lacks room says so while it waits, and the old instances continue", async () => {
  const update = "max_parallel = 2\n      auto_revert = false";
  expect((await run("growing", "sleep 900", update)).code).toBe(0);
  const [{ ID }] = await agent.call<[{ ID: string }]>("/v1/nodes");
  const node = await agent.call<{ NodeResources: { Memory: { MemoryMB: number } } }>(`/v1/node/${ID}`);
  const text = readFileSync(join(folder, "growing.hcl"), "utf8")
    .replace("memory = 16", `memory = ${Math.floor(node.NodeResources.Memory.MemoryMB * 0.4)}`)
    .replace('healthy_deadline  = "30s"', 'healthy_deadline  = "8s"')
    .replace('progress_deadline = "40s"', 'progress_deadline = "9s"');
  writeFileSync(join(folder, "growing.hcl"), text);
  const { code, out } = await drover(["job", "run", "growing.hcl"], folder, agent.address);
  expect([code, out]).toEqual([1, expect.stringContaining('Dimension "memory" exhausted on 1 nodes')]);
  const allocs = await agent.call<{ ClientStatus: string; JobVersion: number }[]>("/v1/job/growing/allocations");
  const versions = allocs.filter(({ ClientStatus }) => ClientStatus === "running").map(({ JobVersion }) => JobVersion);
  expect(versions.toSorted((one, other) => one - other)).toEqual([0, 1, 1]);
});

test("`deployment status -monitor` accepts only a duration for -wait, and follows the rollout to its end", async () => {
  await run("watched", "exec sleep 600", "max_parallel = 3", "-detach");
  const { ID } = await until(
    "the deployment",
    async () => (await agent.call<{ ID: string }[]>("/v1/job/watched/deployments"))[0],
  );
  const follow = (wait: string) =>
    drover(["deployment", "status", "-monitor", "-wait", wait, ID], folder, agent.address);
  expect((await follow("soon")).out).toContain("-wait needs a duration");
  const { code, out } = await follow("50ms");
  expect(out).toContain("successful");
  expect(code).toBe(0);
});
