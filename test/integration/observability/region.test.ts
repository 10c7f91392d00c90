import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  AgentProcess,
  type AllocRow,
  drover,
  OtlpReceiver,
  type ReceivedSpan,
  type RegionServer,
  scriptJob,
  ServerRegion,
  until,
} from "#test/support";

interface Row {
  readonly ID: string;
  readonly Kind: string;
  readonly Status: string;
  readonly JobVersion: number;
}

const receiver = new OtlpReceiver();
let region: ServerRegion;
let [leader, follower] = [] as unknown as [RegionServer, RegionServer];
let client: AgentProcess;

beforeAll(async () => {
  const config = `telemetry {
    otlp {
      endpoint = "${await receiver.start()}"
      headers { Authorization = "Bearer key" }
      sample_ratio = 0
      metrics_interval = "1s"
    }
  }`;
  region = await ServerRegion.start({ count: 2, config });
  [leader, follower] = [await region.leader(), (await region.followers())[0] as RegionServer];
  const rest = `client { network_interface = "lo" }\nplugin "raw_exec" { config { enabled = true } }`;
  writeFileSync(join(region.folder, "client.hcl"), `${config}\n${rest}`);
  const args = ["-client", "-node", "worker", "-servers", follower.rpcAddress, "-config", "client.hcl"];
  client = await AgentProcess.start([...args, "-data-dir", join(region.folder, "client")], region.folder);
});

afterAll(async () => {
  await client?.stop();
  await drover(["agent", "stop-tasks", "-data-dir", join(region.folder, "client")], region.folder);
  await region.close();
  receiver.close();
});

const history = (...args: string[]) => drover(["event", "history", ...args], region.folder, follower.address);
const rollout = { MaxParallel: 1, MinHealthyTime: 1e6, HealthyDeadline: 30e9, ProgressDeadline: 0, AutoRevert: true };

test("one trace leads from the caller through a follower and the leader to every task of a rollout", async () => {
  const [traceId, callerId] = ["a".repeat(32), "b".repeat(16)];
  const register = (script: string, headers = {}) => {
    const body = JSON.stringify(scriptJob("traced", script, { count: 2, group: { Update: rollout } }));
    return fetch(`${follower.address}/v1/jobs`, { method: "PUT", headers, body });
  };
  await register("exec sleep 600");
  await until(
    "the first rollout",
    async () => (await client.call<Row>("/v1/job/traced/deployment"))?.Status === "successful",
  );
  await register("exec sleep 601", { traceparent: `00-${traceId}-${callerId}-01` });
  const pathOf = (span: ReceivedSpan | undefined): string[] => {
    if (!span) return ["missing"];
    const own = `${span.name} on ${span.agent.replace(".global", "")}`;
    if (span.parentSpanId === callerId) return [own];
    return [...pathOf(receiver.spans.find(({ spanId }) => spanId === span.parentSpanId)), own];
  };
  const pathsTo = (name: string) => receiver.spans.filter((span) => span.name === name).map(pathOf);
  await until("both tasks", () => pathsTo("start task").filter(([first]) => first !== "missing").length === 2);
  const evaluation = `evaluation on ${leader.name}`;
  const start = [`PUT /v1/jobs on ${follower.name}`, `PUT /v1/jobs on ${leader.name}`, evaluation];
  expect(pathsTo("start task")).toEqual([
    [...start, "start task on worker"],
    [...start, evaluation, "start task on worker"],
  ]);
  for (const step of ["schedule", "check plan", "write plan"])
    expect(pathsTo(step)[0]).toEqual([...start, `${step} on ${leader.name}`]);
  expect(receiver.spans.some(({ name, agent }) => name.startsWith("prepare ") && agent === "worker.global")).toBe(true);
  expect(new Set(receiver.spans.map((span) => span.traceId))).toEqual(new Set([traceId]));
});

test("the collector gets the metrics of servers and clients in a valid form", async () => {
  const find = (name: string) => receiver.metrics.findLast((metric) => metric["name"] === name);
  await until("the metrics", () => find("nomad.client.allocs.running") && find("nomad.nomad.job.register"));
  expect(find("nomad.raft.peers")).toMatchObject({ gauge: { dataPoints: [{ asDouble: 2 }] } });
  // The latest export may be older than the second registration.
  await expect
    .poll(() => find("nomad.nomad.job.register"), { timeout: 30_000 })
    .toMatchObject({ unit: "ms", summary: { dataPoints: [{ count: "2" }] } });
  expect([receiver.problems, receiver.authorization]).toEqual([[], "Bearer key"]);
  const { Gauges } = await client.call<{ Gauges: { Name: string }[] }>("/v1/metrics");
  expect(Gauges.map(({ Name }) => Name)).toContain("nomad.client.allocations.running");
});

test("a reverted deployment and its failed allocation are explained after garbage collection", async () => {
  // The collector is down from here on, which must not matter.
  receiver.close();
  const register = (script: string) =>
    client.call("/v1/jobs", scriptJob("web", script, { group: { Update: rollout } }));
  const timelines = () => follower.agent.call<Row[]>("/v1/event/timelines?job=web&stale");
  const timelineWith = (Kind: string, Status: string) =>
    until(`a ${Status} ${Kind}`, async () =>
      (await timelines()).find((row) => row.Kind === Kind && row.Status === Status),
    );
  await register("exec sleep 600");
  await timelineWith("deployment", "successful");
  await client.call("/v1/jobs", {
    ...scriptJob("web", "printf '\\033[2Jstarting\\a\\n'; sleep 0.2; echo no database >&2; exit 3", {
      group: { Update: { ...rollout, MinHealthyTime: 20e9 } },
    }),
  });
  const [deployment, allocation] = [
    await timelineWith("deployment", "failed"),
    await timelineWith("allocation", "failed"),
  ];
  await client.call("/v1/job/web?purge=true", undefined, "DELETE");
  await until("garbage collection", async () => {
    await fetch(`${client.address}/v1/system/gc`, { method: "PUT" });
    const ids = [
      ...(await client.call<AllocRow[]>("/v1/allocations")),
      ...(await client.call<Row[]>("/v1/deployments")),
    ];
    return !ids.some(({ ID }) => ID === allocation.ID || ID === deployment.ID);
  });

  const [list, ofDeployment, ofAllocation, formatted, exported] = await Promise.all([
    history("-job", "web"),
    history(deployment.ID.slice(0, 7)),
    history(allocation.ID),
    history("-t", "{{.Kind}} {{.JobVersion}}", allocation.ID),
    history("-output", "web.json", deployment.ID),
  ]);
  expect(list.out).toMatch(/allocation +web\.work\[0\] +1 +failed .* Task "main": Terminated: Exit Code: 3/);
  expect(list.out).not.toContain("traced");
  expect(ofDeployment.out).toMatch(/Verdict += Failed due to unhealthy allocations - rolling back to job version 0\n/);
  expect(ofDeployment.out).toMatch(
    /Created .*Allocation +\w{8} +web\.work\[0\] is \w+: Task "main".*Status +- +failed: /s,
  );
  expect(ofAllocation.out).toMatch(/Placed on node worker.*Started.*Terminated +main +Exit Code: 3/s);
  expect(ofAllocation.out).toContain(
    'stdout of task "main"\nstarting\n\nLast lines of stderr of task "main"\nno database\n',
  );
  expect(formatted.out).toBe("allocation 1\n");
  const path = join(region.folder, "web.json");
  expect([exported.out, statSync(path).mode & 0o777]).toEqual(["Wrote 2 timelines to web.json\n", 0o600]);
  expect(JSON.parse(readFileSync(path, "utf8"))).toMatchObject({
    Timelines: [
      { ID: deployment.ID },
      { ID: allocation.ID, Logs: [{ Text: "\u001b[2Jstarting\u0007" }, { Text: "no database" }] },
    ],
  });
});

test("the timeline of an unhealthy allocation has the result of its check", async () => {
  const Checks = [{ Name: "alive", Type: "tcp", Interval: 1e9, Timeout: 1e9 }];
  const group = {
    Networks: [{ DynamicPorts: [{ Label: "http" }] }],
    Services: [{ Name: "shop", Provider: "nomad", PortLabel: "http", Checks }],
    Update: { ...rollout, AutoRevert: false, HealthyDeadline: 2e9 },
  };
  await client.call("/v1/jobs", scriptJob("deaf", "exec sleep 600", { group }));
  const { ID } = await until("the timeline", async () =>
    (await client.call<Row[]>("/v1/event/timelines?job=deaf")).find(({ Status }) => Status === "unhealthy"),
  );
  expect((await history(ID)).out).toMatch(/Check +shop\/alive +failure: .*refused/i);
});
