/** These tests let a real agent scale groups by their processor usage, by dispatches, and by a real Prometheus. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, checkout, component, drover, freeTcpPorts, scriptJob, until } from "#test/support";

const prometheus = component("prometheus");
const folder = mkdtempSync(join(tmpdir(), "drover-autoscaling-"));
let agent: AgentProcess;
let server: ChildProcess | undefined;

beforeAll(async () => {
  const listener = `127.0.0.1:${(await freeTcpPorts(1))[0]}`;
  const source = `prometheus "prometheus" {\nurl = "http://${listener}"\nnamespaces = ["default"]\n}`;
  const autoscaler = `autoscaler {\ndefault_cooldown = "2s"\ndefault_evaluation_interval = "1s"\n${source}\n}`;
  writeFileSync(join(folder, "agent.hcl"), `${autoscaler}\ntelemetry { prometheus_metrics = true }`);
  agent = await AgentProcess.start(["-dev", "-config", "agent.hcl"], folder);
  const scrape = {
    job_name: "drover",
    scrape_interval: "1s",
    metrics_path: "/v1/metrics",
    params: { format: ["prometheus"] },
    static_configs: [{ targets: [new URL(agent.address).host] }],
  };
  writeFileSync(join(folder, "prometheus.yml"), JSON.stringify({ scrape_configs: [scrape] }));
  const args = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", `--web.listen-address=${listener}`];
  server = prometheus ? spawn(prometheus, args, { cwd: folder, stdio: "ignore" }) : undefined;
});

afterAll(async () => {
  await Promise.all([agent.stop(), server?.kill("SIGKILL") && once(server, "exit")]);
  rmSync(folder, { recursive: true, force: true });
});

const command = async (...args: string[]): Promise<string> => (await drover(args, folder, agent.address)).out;

async function run(id: string, script: string, count: number, check: object): Promise<void> {
  const Scaling = { Min: count, Max: 2, Policy: { check: [{ load: [check] }] } };
  const Update = { MinHealthyTime: 200_000_000 };
  await agent.call("/v1/jobs", scriptJob(id, script, { count, group: { Scaling, Update } }));
}

interface Status {
  readonly ID: string;
  readonly State: string;
  readonly Reason: string;
}

const statusOf = async (id: string) => (await agent.call<Status[]>(`/v1/scaling/statuses?job=${id}`))[0] as Status;

async function reaches(id: string, count: number): Promise<void> {
  type Scale = { TaskGroups: { work: { Desired: number; Running: number } } };
  await until(`${count} allocations of ${id}`, async () => {
    const { Desired, Running } = (await agent.call<Scale>(`/v1/job/${id}/scale`)).TaskGroups.work;
    return Desired === count && Running === count;
  }).catch(async (error: unknown) => {
    throw new Error(JSON.stringify(await statusOf(id)), { cause: error });
  });
}

test.concurrent("a group follows its own processor usage, and the commands say why", async () => {
  const flag = join(folder, "busy");
  writeFileSync(flag, "");
  const script = `[ "$NOMAD_ALLOC_INDEX" = 0 ] && while [ -e ${flag} ]; do :; done; exec sleep 600`;
  await run("cpu", script, 1, { query: "avg_cpu-allocated", strategy: [{ "target-value": [{ target: 80 }] }] });
  await reaches("cpu", 2);
  rmSync(flag);
  await reaches("cpu", 1);
  expect(await command("scaling", "policy", "list", "-job", "cpu")).toMatch(/State +Reason\n.*Group:work +\w+ +\w+/);
  expect(await command("scaling", "policy", "info", (await statusOf("cpu")).ID)).toMatch(
    /Decisions:\nDate +From +To +Reason\n\S+ +2 +1 +check "load" measured .*\s1 +2 +check "load" measured/s,
  );
  expect(await (await fetch(`${agent.address}/v1/metrics?format=prometheus`)).text()).toMatch(
    /drover_autoscaler_changes\{.*direction="down"/,
  );
});

test.concurrent("dispatches scale workers from zero and back", async () => {
  const { Job } = scriptJob("mail", "exec sleep 600", { type: "batch" }) as { Job: object };
  const Constraints = [{ LTarget: "${node.class}", Operand: "=", RTarget: "absent" }];
  await agent.call("/v1/jobs", { Job: { ...Job, Constraints, ParameterizedJob: {} } });
  const strategy = [{ "target-value": [{ target: 2 }] }];
  await run("workers", "exec sleep 600", 0, { source: "drover", query: "pending_dispatches/mail", strategy });
  const dispatch = () => agent.call<{ DispatchedJobID: string }>("/v1/job/mail/dispatch", {});
  const children = [await dispatch(), await dispatch(), await dispatch()];
  await reaches("workers", 2);
  for (const { DispatchedJobID } of children) await agent.call(`/v1/job/${DispatchedJobID}`, undefined, "DELETE");
  await reaches("workers", 0);
});

test.runIf(prometheus).concurrent("Prometheus scales groups, and its errors keep the count", async () => {
  const source = "prometheus";
  const threshold = { lower_bound: 1, within_bounds_trigger: 2, value: 2 };
  await run("range", "exec sleep 600", 0, { source, query: "sum(up)", query_window: "10s", strategy: { threshold } });
  await run("instant", "exec sleep 600", 0, { source, query: "scalar(up)", strategy: { "pass-through": {} } });
  await run("broken", "exec sleep 600", 0, { source, query: "sum(", strategy: { "pass-through": {} } });
  await Promise.all([reaches("range", 2), reaches("instant", 1)]);
  expect(await statusOf("broken")).toMatchObject({ State: "error", Reason: expect.stringContaining("parse error") });
});

test.concurrent("the example is valid, and a mistake in it is reported with its line", async () => {
  const example = join(checkout, "examples/autoscaling.drover.hcl");
  expect(await command("job", "validate", example)).toBe("Job validation successful\n");
  writeFileSync(join(folder, "bad.hcl"), readFileSync(example, "utf8").replace("target = 10", 'target = "ten"'));
  for (const verb of ["validate", "plan"])
    expect(await command("job", verb, "bad.hcl")).toMatch(/bad\.hcl:24:22: Autoscaler, .*\.target: must be a number/);
});
