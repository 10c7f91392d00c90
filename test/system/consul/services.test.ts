import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type AgentPorts,
  AgentProcess,
  component,
  ConsulProcess,
  drover,
  eventLines,
  freePorts,
  freeTcpPorts,
  killStrays,
  scriptJob,
  until,
  WatchedJob,
} from "#test/support";
import { allocOf, idleScript, instances, passing, scriptCheck } from "./jobs.ts";

let folder: string;
let ports: AgentPorts;
let agent: AgentProcess;
let consul: ConsulProcess;
let other: ConsulProcess;

const QUICK = { MinHealthyTime: 1e8, HealthyDeadline: 60e9 };
const startAgent = () =>
  AgentProcess.start(["-server", "-client", "-data-dir", join(folder, "data"), "-config", "agent.hcl"], folder, ports);
const stop = (job: string) => agent.call(`/v1/job/${job}`, undefined, "DELETE");
const metrics = async () => (await fetch(`${agent.address}/v1/metrics?format=prometheus`)).text();

function run(name: string, service: object, group: object = {}, script = ""): Promise<unknown> {
  const task = { Services: [{ Name: name, ...service }] };
  return agent.call("/v1/jobs", scriptJob(name, `${script}\n${idleScript(folder)}`, { task, group }));
}

async function tokensOf(allocId: string): Promise<string[]> {
  const tokens = await consul.call<{ AccessorID: string; Description: string }[]>("/acl/tokens");
  return tokens.filter(({ Description }) => Description.includes(allocId)).map(({ AccessorID }) => AccessorID);
}

async function revokeTokensOf(job: string): Promise<void> {
  for (const id of await tokensOf((await allocOf(agent, job)).ID))
    await consul.call(`/acl/token/${id}`, undefined, "DELETE");
}

/** Answers every gRPC health check with SERVING. */
function serveGrpcHealth(port: number) {
  const server = createServer((_, response) => {
    response.setHeader("content-type", "application/grpc");
    response.addTrailers({ "grpc-status": "0" });
    response.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]));
  });
  return server.listen(port, "127.0.0.1");
}

describe.skipIf(!component("consul"))("services in a Consul with ACLs and TLS", () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "drover-consul-services-"));
    [consul, other, ports] = await Promise.all([
      ConsulProcess.start({ acl: true, tls: true }),
      ConsulProcess.start({ datacenter: "far" }),
      freePorts(),
    ]);
    const rest = `client { network_interface = "lo" }
      plugin "raw_exec" { config { enabled = true } }
      telemetry {
        prometheus_metrics = true
        disable_hostname = true
      }`;
    writeFileSync(join(folder, "agent.hcl"), consul.agentBlock() + other.agentBlock('name = "other"') + rest);
    agent = await startAgent();
    await consul.trust(agent.address);
  });

  afterAll(async () => {
    await Promise.all([agent.kill(), consul.stop(), other.stop()]);
    killStrays(folder);
    rmSync(folder, { recursive: true, force: true });
  });

  test.concurrent("all check types pass, and an old Consul gets only the fields that it knows", async () => {
    const [port = 0] = await freeTcpPorts(1);
    const grpc = serveGrpcHealth(port);
    const probe = { Interval: 1e9, Timeout: 20e9, FailuresBeforeWarning: 1, FailuresBeforeCritical: 2 };
    const Checks = [
      { ...probe, Name: "tcp", Type: "tcp" },
      { ...probe, Name: "http", Type: "http", Path: "/v1/agent/health" },
      { ...probe, Name: "grpc", Type: "grpc", PortLabel: "grpc" },
      scriptCheck("echo in $NOMAD_TASK_NAME", { TaskName: "main" }),
    ];
    const described = { Meta: { team: "a" }, Weights: { Passing: 5, Warning: 2 } };
    const Services = [
      {
        Name: "web-${NOMAD_ALLOC_INDEX}",
        PortLabel: "http",
        Tags: ["${NOMAD_JOB_ID}"],
        TaggedAddresses: { public: "127.0.0.9:80" },
        ...described,
        Checks,
      },
    ];
    const Networks = [
      {
        ReservedPorts: [
          { Label: "http", Value: ports.http },
          { Label: "grpc", Value: port },
        ],
      },
    ];
    await run("all", {}, { Services, Networks, Update: QUICK });
    const [found] = await passing(consul, "web-0", 1);
    expect(found?.Service).toMatchObject({
      ...described,
      Tags: ["all"],
      Port: ports.http,
      TaggedAddresses: { public: { Address: "127.0.0.9", Port: 80 } },
    });
    expect(found?.Checks).toHaveLength(5);
    expect(found?.Checks.map(({ Output }) => Output)).toContain("in main\n");
    expect(agent.output.match(/FailuresBeforeWarning/g)).toHaveLength(1);
    const { ID } = await allocOf(agent, "all", (alloc) => alloc.DeploymentStatus?.Healthy === true);
    expect(await tokensOf(ID)).toHaveLength(2);
    await stop("all");
    await until("the tokens are logged out", async () => (await tokensOf(ID)).length === 0);
    expect(await instances(consul, "web-0")).toEqual([]);
    grpc.close();
  });

  test.concurrent("a failing check keeps an allocation from becoming healthy", async () => {
    await run("sick", { Checks: [scriptCheck("exit 1")] }, { Update: { ...QUICK, HealthyDeadline: 3e9 } });
    const { ID } = await allocOf(agent, "sick", (alloc) => alloc.DeploymentStatus?.Healthy === false);
    expect((await drover(["alloc", "checks", ID], folder, agent.address)).out).toContain("`consul catalog services`");
    await until("a warning", async () =>
      (await instances(consul, "sick"))[0]?.Checks.some(({ Status }) => Status === "warning"),
    );
    await stop("sick");
  });

  test.concurrent("a job cannot use the service name of the agents, even by interpolation", async () => {
    await run("client", { Name: "nomad-${NOMAD_JOB_ID}" });
    await allocOf(agent, "client", (alloc) => eventLines(alloc).join().includes('"nomad-client" is reserved'));
    const ids = (await instances(consul, "nomad-client")).map(({ Service }) => Service.ID);
    expect(ids.filter((id) => id.startsWith("_drover-task-"))).toEqual([]);
    await stop("client");
  });

  test.concurrent("check_restart restarts a task whose script check hangs", async () => {
    await run("stuck", { Checks: [scriptCheck("sleep 100", { Timeout: 1e9, CheckRestart: { Limit: 1, Grace: 0 } })] });
    await allocOf(agent, "stuck", (alloc) => eventLines(alloc).join().includes('check "script" unhealthy'));
    await stop("stuck");
  });

  test.concurrent("a promoted canary changes its tags and metadata, and its checks never become critical", async () => {
    // The check needs three successes to pass. If the promotion reset it, it would be visibly critical for two seconds.
    const Checks = [
      {
        Type: "tcp",
        AddressMode: "driver",
        PortLabel: `${ports.http}`,
        Interval: 1e9,
        Timeout: 20e9,
        SuccessBeforePassing: 3,
      },
    ];
    const runVersion = (version: number) =>
      run(
        "shop",
        { Tags: ["live"], CanaryTags: ["canary"], Meta: { stage: "live" }, CanaryMeta: { stage: "canary" }, Checks },
        { Update: { ...QUICK, Canary: 1 } },
        `: ${version}`,
      );
    await runVersion(1);
    const old = await allocOf(agent, "shop");
    await runVersion(2);
    const { ID } = await allocOf(
      agent,
      "shop",
      (alloc) => alloc.ID !== old.ID && alloc.DeploymentStatus?.Healthy === true,
    );
    const isCanary = ({ Service }: { Service: { ID: string } }) => Service.ID.includes(ID);
    const before = (await passing(consul, "shop", 2)).find(isCanary);
    expect(before?.Service).toMatchObject({ Tags: ["canary"], Meta: { stage: "canary" } });
    const deployment = await agent.call<{ ID: string }>("/v1/job/shop/deployment");
    await agent.call(`/v1/deployment/promote/${deployment.ID}`, { DeploymentID: deployment.ID, All: true });
    await until("the tags change", async () => {
      const canary = (await instances(consul, "shop")).find(isCanary);
      expect(canary?.Checks.map(({ Status }) => Status)).toEqual(["passing", "passing"]);
      expect(canary?.Service.Meta["stage"]).toBe(canary?.Service.Tags[0]);
      return canary?.Service.Tags[0] === "live";
    });
    await stop("shop");
  });

  test.concurrent("a service is removed from its Consul cluster when the shutdown delay begins", async () => {
    await run("far", {}, { Consul: { Cluster: "other" }, ShutdownDelay: 600e9 });
    await passing(other, "far", 1);
    expect(await instances(consul, "far")).toEqual([]);
    expect(JSON.stringify(await agent.call("/v1/job/far"))).toContain("attr.consul.other.version");
    await stop("far");
    await passing(other, "far", 0);
    await allocOf(agent, "far", (alloc) => alloc.ClientStatus === "running");
  });

  test.concurrent("the error for an unknown cluster says how to add it", async () => {
    const body = JSON.stringify(scriptJob("unknown", "true", { group: { Consul: { Cluster: "moon" } } }));
    const { headers } = await fetch(`${agent.address}/v1/jobs`, { method: "PUT", body });
    expect(headers.get("x-drover-hint")).toMatch(/add a consul block.*moon/);
  });

  test.concurrent("a namespace can forbid a cluster", async () => {
    const body = JSON.stringify({ Name: "strict", ConsulConfiguration: { Denied: ["oth*"] } });
    await fetch(`${agent.address}/v1/namespace/strict`, { method: "PUT", body });
    const job = scriptJob("denied", "true", { group: { Consul: { Cluster: "other" } } });
    await expect(agent.call("/v1/jobs?namespace=strict", job)).rejects.toThrow('consul cluster "other" is not allowed');
  });

  test.concurrent("a task with a consul block gets a token of its own", async () => {
    const path = join(folder, "token");
    await run(
      "reader",
      {},
      { Consul: {} },
      `[ $CONSUL_TOKEN = $(cat secrets/consul_token) ] && printf $CONSUL_TOKEN >${path}`,
    );
    const token = await until("the token", () => (existsSync(path) && readFileSync(path, "utf8")) || undefined);
    const self = await fetch(`${consul.address}/v1/acl/token/self`, { headers: { "x-consul-token": token } });
    expect(await self.text()).toContain("nomad-default-tasks");
    expect(agent.output).not.toContain(token);
  });

  test.concurrent("a revoked token leaves no stale service, and a running service gets a new token", async () => {
    const Checks = [scriptCheck("true", { CheckRestart: { Limit: 1, Grace: 0 } })];
    await Promise.all([run("ghost", {}), run("steady", { Checks })]);
    await Promise.all([passing(consul, "ghost", 1), passing(consul, "steady", 1)]);
    await Promise.all(["ghost", "steady"].map(revokeTokensOf));
    await stop("ghost");
    await passing(consul, "ghost", 0);
    const { ID } = await allocOf(agent, "steady");
    await until("a new login", async () => (await tokensOf(ID)).length === 1);
  });

  test("a template keeps the Consul token after a restart of the agent, and gets a new one at the task's restart", async () => {
    const EmbeddedTmpl = '{{ key "round" }} {{ env "CONSUL_TOKEN" }}';
    const task = { Consul: {}, Templates: [{ EmbeddedTmpl, DestPath: "local/out", ChangeMode: "noop" }] };
    await consul.call("/kv/round", 1, "PUT");
    const job = await WatchedJob.run(agent, join(folder, "data"), "templated", `echo up\n${idleScript(folder)}`, {
      task,
    });
    await job.prints("up\n");
    const token = () => job.read("main/secrets/consul_token");
    const first = token();
    await agent.kill();
    await consul.call("/kv/round", 2, "PUT");
    agent = await startAgent();
    await job.prints("2 ", "main/local/out");
    expect(job.read("main/local/out")).toBe(`2 ${first}`);
    await revokeTokensOf("templated");
    await until("a new login", () => token() !== first);
    await agent.call(`/v1/client/allocation/${(await allocOf(agent, "templated")).ID}/restart`, {});
    await job.prints(`2 ${token()}`, "main/local/out");
  });

  test("a restarted agent keeps the services that still run and removes those that have ended", async () => {
    await run("brief", {}, { ReschedulePolicy: { Attempts: 0, Unlimited: false } }, `echo $$ >${folder}/pid`);
    await passing(consul, "brief", 1);
    const [brief, reader] = [await allocOf(agent, "brief"), await allocOf(agent, "reader")];
    const snapshot = () => Promise.all([instances(consul, "reader"), tokensOf(reader.ID)]);
    const before = await snapshot();
    await agent.kill();
    process.kill(
      await until("the pid", () => Number(readFileSync(join(folder, "pid"), "utf8")) || undefined),
      "SIGKILL",
    );
    agent = await startAgent();
    await passing(consul, "brief", 0);
    await until("the token is logged out", async () => (await tokensOf(brief.ID)).length === 0);
    expect(await snapshot()).toEqual(before);
  });

  test("an outage is visible, and a wiped Consul gets the services back without any task restarting", async () => {
    await consul.kill();
    const { ID, NodeID } = await allocOf(agent, "steady", (alloc) =>
      eventLines(alloc).join().includes("Consul is unavailable"),
    );
    await until("the node reports it", async () =>
      JSON.stringify(await agent.call(`/v1/node/${NodeID}`)).includes("outage.consul.default"),
    );
    const shown = await Promise.all([
      drover(["alloc", "status", ID], folder, agent.address),
      drover(["node", "status", "-short", NodeID], folder, agent.address),
    ]);
    for (const { out } of shown) expect(out).toMatch(/Unavailable Dependencies\n.*\nconsul +default/);
    expect(await metrics()).toContain('nomad_dependency_up{system="consul",cluster="default"} 0');
    await consul.wipe();
    await consul.trust(agent.address);
    await passing(consul, "steady", 1);
    await until("the outage is over", async () =>
      (await metrics()).includes('_up{system="consul",cluster="default"} 1'),
    );
    expect(eventLines(await allocOf(agent, "steady", (alloc) => alloc.ID === ID)).join()).not.toContain("Restart");
  });

  test("an agent that stops removes only its own services", async () => {
    await until("the agent is registered", async () => (await instances(consul, "nomad")).length === 2);
    await agent.stop();
    expect(Object.keys(await consul.call<object>("/catalog/services"))).not.toContain("nomad");
    expect(await instances(consul, "steady")).toHaveLength(1);
  });
});
