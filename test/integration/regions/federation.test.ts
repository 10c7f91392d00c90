import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type AllocRow, checkout, type FederatedRegion, Federation, scriptJob, until } from "#test/support";

// The tests build on each other, because starting a federation for each would take too long.
let federation: Federation;
let [eu, us, ap] = [] as unknown as [FederatedRegion, FederatedRegion, FederatedRegion];

const JOB = `job "greeter" {
  region = "us"
  type   = "batch"
  group "work" {
    task "main" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "echo hello from $NOMAD_REGION; head -c 5000000 /dev/zero > local/large; exec sleep 600"]
      }
    }
  }
}`;

const jobsOf = async (region: FederatedRegion, query = ""): Promise<string[]> =>
  (await region.call<{ ID: string }[]>(`/v1/jobs${query}`)).map(({ ID }) => ID);
const idleJob = (id: string): object => scriptJob(id, "true", { count: 0 });
const auditOf = ({ folder }: FederatedRegion): string => readFileSync(join(folder, "data/audit/audit.log"), "utf8");

interface Everywhere {
  readonly Indexes: string;
  readonly NextToken: string;
  readonly Regions: { Region: string; Status: string; Age: number | null; Data: { ID: string }[] | null }[];
}

/** Sends a request to all regions through eu. The deadline is long, because the machine may be busy. */
const everywhere = (path: string, token = federation.token): Promise<Everywhere> =>
  eu.call(`${path}${path.includes("?") ? "&" : "?"}region=*&deadline=20s`, undefined, { token });
const linesOf = ({ Regions }: Everywhere): string[] =>
  Regions.map(({ Region, Status, Data }) => [Region, Status, ...(Data ?? []).map(({ ID }) => ID)].join(" "));
const createToken = (fields: object) => eu.call<Record<"AccessorID" | "SecretID", string>>("/v1/acl/token", fields);

beforeAll(async () => {
  const config = (): string => "audit { enabled = true }";
  federation = await Federation.start({ regions: ["eu", "us", "ap"], hasAccessControl: true, config });
  [eu, us, ap] = [federation.region("eu"), federation.region("us"), federation.region("ap")];
}, 120_000);
afterAll(() => federation.stop());

test("regions that have joined one server know each other and their leaders", async () => {
  expect(await ap.call("/v1/regions")).toEqual(["ap", "eu", "us"]);
  const { out } = await ap.run("server members", "-region", "us");
  expect(out.match(/^agent\.\w+(?= .* alive +true )/gm)).toEqual(["agent.ap", "agent.eu", "agent.us"]);
});

test("a job runs in the region that it names, and its logs, files and commands are forwarded", async () => {
  writeFileSync(join(eu.folder, "greeter.hcl"), JOB);
  expect(await eu.run("job run", "greeter.hcl")).toMatchObject({ code: 0, out: expect.stringContaining("complete") });
  expect([await jobsOf(eu), await jobsOf(us), await jobsOf(ap, "?region=us")]).toEqual([[], ["greeter"], ["greeter"]]);
  const { ID } = await until("the task runs", async () =>
    (await us.call<AllocRow[]>("/v1/allocations")).find(({ ClientStatus }) => ClientStatus === "running"),
  );
  await until("the file is complete", async () => {
    const file = await eu.send(`/v1/client/fs/cat/${ID}?path=main/local/large&region=us`);
    return (await file.arrayBuffer()).byteLength === 5_000_000;
  });
  expect((await eu.run("alloc logs", "-region", "us", ID)).out).toBe("hello from us\n");
  const executed = await eu.run("alloc exec", "-region", "us", "-i=false", ID, "/bin/sh", "-c", "echo inside; exit 3");
  expect(executed).toEqual({ code: 3, out: "inside\n" });
});

test("the region in the query overrides the one in the body, which overrides the job's", async () => {
  const inUs = (id: string) => ({ Job: { ...(idleJob(id) as { Job: object }).Job, Region: "us" } });
  await eu.call("/v1/jobs", inUs("by-job"));
  await eu.call("/v1/jobs", { ...inUs("by-body"), Region: "ap" });
  await ap.call("/v1/jobs?region=eu", { ...inUs("by-query"), Region: "ap" });
  const lists = await Promise.all([eu, us, ap].map((region) => jobsOf(region, "?prefix=by-")));
  expect(lists).toEqual([["by-query"], ["by-job"], ["by-body"]]);
});

test("blocking queries and events are forwarded", async () => {
  const index = (await us.send("/v1/jobs")).headers.get("x-nomad-index");
  const waiting = jobsOf(eu, `?region=us&prefix=awaited&index=${index}`);
  const streaming = eu.send("/v1/event/stream?region=us&topic=Job:awaited&index=1");
  await us.call("/v1/jobs", idleJob("awaited"));
  expect(await waiting).toEqual(["awaited"]);
  let events = "";
  for await (const chunk of (await streaming).body ?? []) {
    events += Buffer.from(chunk as Uint8Array).toString();
    if (events.includes("JobRegistered")) break;
  }
  expect(events).toContain('"Key":"awaited"');
});

test("the log of a server in another region can be followed", async () => {
  const written = await eu.send("/v1/var/followed?region=us", { Items: { key: "value" } });
  const arrival = new RegExp(`has arrived from another region.*${written.headers.get("x-drover-request-id")}`);
  const following = await eu.send("/v1/agent/monitor?region=us&plain=true&tail=1000");
  let lines = "";
  for await (const chunk of following.body ?? []) {
    lines += Buffer.from(chunk as Uint8Array).toString();
    if (arrival.test(lines)) break;
  }
  expect(lines).toMatch(arrival);
});

test("a caller that hangs up frees its quota in the other region", async () => {
  // Together, the streams exceed the number of connections that one address may have.
  for (let round = 0; round < 10; round++) {
    const answers = await Promise.all(Array.from({ length: 30 }, () => eu.send("/v1/event/stream?region=us&index=1")));
    expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200]));
    await Promise.all(answers.map(async ({ body }) => body?.cancel()));
  }
});

test("the target region checks the token, and both regions log the same request id", async () => {
  for (const token of ["", crypto.randomUUID()])
    expect((await eu.send("/v1/jobs?region=us", undefined, { token })).status).toBe(403);
  const id = (await eu.send("/v1/jobs?region=us", idleJob("traced"))).headers.get("x-drover-request-id") ?? "missing";
  await until("all logs have the id", () =>
    [eu, us].every((each) => each.agent.output.includes(id) && auditOf(each).includes(id)),
  );
  expect(auditOf(us)).toContain(`"address":"127.0.0.1@eu","requestId":"${id}"`);
});

test("each region of a multi-region job records who has changed it", async () => {
  const { AccessorID: accessor, SecretID: token } = await createToken({ Type: "management", Global: true });
  const { Job } = idleJob("audited") as { Job: object };
  const Multiregion = { Regions: [{ Name: "eu" }, { Name: "us" }, { Name: "ap" }] };
  const body = { Job: { ...Job, Type: "batch", Periodic: { Enabled: false, Spec: "@yearly" }, Multiregion } };
  const { RolloutID } = await eu.call<{ RolloutID: string }>("/v1/jobs", body, { token });
  const lines = (region: FederatedRegion): unknown[] =>
    auditOf(region)
      .split("\n")
      .filter((line) => line.includes('"job":"audited"'))
      .map((line) => JSON.parse(line) as unknown);
  await until("the others have the job", () => [us, ap].every((region) => auditOf(region).includes(RolloutID)));
  await eu.call("/v1/job/audited?global=true&purge=true", undefined, { method: "DELETE", token });
  await until("the others have purged the job", () => [us, ap].every((region) => lines(region).length >= 6));
  const asked = { address: "@eu", caller: { accessor } };
  expect(lines(us)).toMatchObject([
    { event: "received", action: "job.update", ...asked },
    { event: "accepted", action: "job.update", ...asked },
    { event: "committed", caller: { kind: "region", name: "eu" }, details: { RolloutID, version: "0" } },
    { event: "received", action: "job.deregister", ...asked },
    { event: "accepted", action: "job.deregister", ...asked },
    { event: "committed", action: "job.deregister", details: { purge: "true" } },
  ]);
  expect(lines(eu)).toMatchObject([{ event: "succeeded", details: { RolloutID } }]);
});

test("a snapshot is saved and restored through another region", async () => {
  expect((await eu.run("operator snapshot save", "-region", "ap", "ap.snap")).code).toBe(0);
  await ap.call("/v1/jobs", idleJob("later"));
  expect(await eu.run("operator snapshot restore", "-region", "ap", "ap.snap")).toMatchObject({ code: 0 });
  expect(await jobsOf(ap)).toEqual(["by-body"]);
});

test("the gossip key changes in all regions", async () => {
  const Key = randomBytes(32).toString("base64");
  await us.call("/v1/agent/keyring/install", { Key });
  await us.call("/v1/agent/keyring/use", { Key });
  await us.call("/v1/agent/keyring/remove", { Key: federation.gossipKey });
  expect(await eu.call("/v1/agent/keyring/list")).toEqual({ Messages: {}, Keys: { [Key]: 3 }, NumNodes: 3 });
});

test("one request reads all regions, in pages, and waits for a change in any of them", async () => {
  await us.call("/v1/jobs", idleJob("by-hand"));
  const first = await everywhere("/v1/jobs?prefix=by-&per_page=1");
  expect(linesOf(first)).toEqual(["ap current by-body", "eu current by-query", "us current by-hand"]);
  const second = await everywhere(`/v1/jobs?prefix=by-&per_page=1&next_token=${first.NextToken}`);
  expect([linesOf(second), second.NextToken]).toEqual([["us current by-job"], ""]);
  expect((await everywhere("/v1/job/greeter")).Regions).toMatchObject([
    { Data: null },
    { Data: null },
    { Data: { ID: "greeter" } },
  ]);
  for (const path of ["jobs/statuses", "allocations", "evaluations", "deployments", "services", "job/greeter/scale"])
    expect((await everywhere(`/v1/${path}`)).Regions.map(({ Status }) => Status)).toEqual(Array(3).fill("current"));
  const { Indexes } = await everywhere("/v1/job/late/evaluations");
  const waiting = everywhere(`/v1/job/late/evaluations?indexes=${Indexes}`);
  const beganMs = Date.now();
  await everywhere(`/v1/job/late/evaluations?indexes=${Indexes}&wait=500ms`);
  expect(Date.now() - beganMs).toBeGreaterThan(450);
  await ap.call("/v1/jobs", idleJob("late"));
  expect((await waiting).Regions.map(({ Data }) => Data?.length)).toEqual([1, 0, 0]);
});

test("requests that cannot go to all regions are refused", async () => {
  for (const path of ["vars?", "jobs?index=5&", "jobs?next_token=default.a&", "jobs?deadline=x&", "jobs?filter=(&"])
    expect((await eu.send(`/v1/${path}region=*`)).status, path).toBe(400);
  expect((await eu.send("/v1/jobs?region=*", idleJob("nowhere"))).status).toBe(400);
  expect((await eu.send("/v1/jobs?region=*", undefined, { token: "" })).status).toBe(403);
  expect(await eu.run("eval list", "-region", "*")).toEqual({
    code: 1,
    out: expect.stringContaining("one region at a time"),
  });
});

test("commands show all regions", async () => {
  await ap.call("/v1/jobs", scriptJob("greeter", "while :; do echo tick; sleep 0.2; done", { type: "batch" }));
  await ap.call("/v1/namespace/shop", { Name: "shop" });
  await ap.call("/v1/jobs?namespace=shop", idleJob("till"));
  const merged = /^us \w{8} greeter.work\[0\] main \| hello from us\nap \w{8} greeter.work\[0\] main \| tick\n/;
  await until("both regions have logs", async () =>
    merged.test((await eu.run("job logs", "-all-regions", "greeter")).out),
  );
  await until("the node in ap has reported the start", async () =>
    (await ap.call<AllocRow[]>("/v1/job/greeter/allocations")).some((row) => row.ClientStatus === "running"),
  );
  const [job, nodes] = await Promise.all([
    eu.run("job status", "-all-regions", "-evals", "greet"),
    eu.run("node status", "-region", "*", "-t", "{{range .Regions}}{{.Region}}={{len .Data}} {{end}}"),
  ]);
  expect(job.out).toMatch(/Allocations\nRegion +ID .*\nap .* running .*\nus .* running .*\n$/);
  expect(nodes.out).toBe("ap=1 eu=1 us=1 \n");
  const id = (await us.call<{ ID: string }[]>("/v1/nodes"))[0]?.ID ?? "";
  expect((await eu.run("node status", "-all-regions", "-short", id.slice(0, 8))).out).toContain("work");
});

test("a region that is cut off works alone, remembers the others after a restart, and returns", async () => {
  // A later test needs an overview of ap that includes the jobs registered so far. A leader reuses its overview for a
  // while, so restart ap to discard the old one before the new server of eu can fetch it.
  await federation.restart("ap");
  await until("us reaches ap again", async () => (await us.send("/v1/jobs?region=ap")).ok);
  await federation.cut("eu");
  await federation.restart("eu");
  expect(await eu.call("/v1/regions")).toEqual(["ap", "eu", "us"]);
  await eu.call("/v1/jobs", idleJob("alone"));
  for (const answer of [await us.send("/v1/jobs?region=eu"), await eu.send("/v1/jobs?region=us", idleJob("lost"))])
    expect([answer.status, await answer.text()]).toEqual([500, "No path to region"]);
  expect(await jobsOf(us, "?region=ap")).toContain("by-body");
  await federation.heal("eu");
  expect(await jobsOf(us, "?region=eu")).toContain("alone");
  await until("all servers are alive", async () => {
    const { Members } = await eu.call<{ Members: { Status: string }[] }>("/v1/agent/members");
    return Members.every(({ Status }) => Status === "alive");
  });
});

test("a region that is away is shown with its last known state, as far as the token may see it now", async () => {
  // The server of eu has restarted and has served no request for all regions since, so wait for its overviews.
  for (const list of ["jobs", "nodes"])
    await until("eu has an overview", () => eu.agent.output.includes(`overview of the ${list} of region ap`));
  const allow = (namespace: string) =>
    eu.call("/v1/acl/policy/team", { Name: "team", Rules: `namespace "${namespace}" { policy = "read" }` });
  await allow("*");
  const team = await createToken({ Type: "client", Policies: ["team"], Global: true });
  const local = await createToken({ Type: "management" });
  const inAp = async (path: string, token?: string) => linesOf(await everywhere(path, token))[0];
  const allocations = await inAp("/v1/allocations?namespace=*", team.SecretID);
  expect(allocations).toMatch(/^ap current \w/);
  const waiting = everywhere(`/v1/services?indexes=${(await everywhere("/v1/services")).Indexes}`);
  await federation.cut("ap");
  onTestFinished(() => federation.heal("ap"));
  expect((await waiting).Regions[0]).toMatchObject({ Status: "last-known", Age: expect.any(Number), Data: [] });
  expect(await inAp("/v1/jobs?namespace=*", team.SecretID)).toBe("ap last-known by-body greeter late till");
  expect(await inAp('/v1/jobs?filter=Type == "batch"')).toBe("ap last-known greeter");
  const { NextToken } = await everywhere("/v1/jobs?per_page=2");
  expect(await inAp(`/v1/jobs?per_page=2&next_token=${NextToken}`)).toBe("ap last-known late");
  expect(await inAp("/v1/allocations?namespace=*", team.SecretID)).toBe(allocations?.replace("current", "last-known"));
  expect(await inAp("/v1/allocations?namespace=*")).toBe("ap unknown");
  expect(await inAp("/v1/jobs", local.SecretID)).toBe("ap refused");
  expect((await eu.run("node status", "-all-regions")).out).toMatch(
    /\nap \(last known\) .* ready\neu .*\nus .*\n\nRegion ap does not answer .* from \w+ ago\.\n$/,
  );
  await allow("shop");
  expect(await inAp("/v1/jobs?namespace=*", team.SecretID)).toBe("ap last-known till");
  expect(await inAp("/v1/allocations?namespace=*", team.SecretID)).toBe("ap unknown");
  await eu.call(`/v1/acl/token/${team.AccessorID}`, undefined, { method: "DELETE" });
  await expect(inAp("/v1/jobs?namespace=*", team.SecretID)).rejects.toThrow("403");
});

test("following the logs of all regions reports an outage once, and continues after it", async () => {
  const args = [
    "job",
    "logs",
    "-all-regions",
    "-f",
    "-address",
    eu.agent.address,
    "-token",
    federation.token,
    "greeter",
  ];
  const command = spawn(process.execPath, [join(checkout, "bin/drover"), ...args]);
  onTestFinished(() => void command.kill());
  let [out, errors] = ["", ""];
  command.stdout.on("data", (chunk: Buffer) => (out += chunk.toString()));
  command.stderr.on("data", (chunk: Buffer) => (errors += chunk.toString()));
  await until("ap has printed", () => out.includes("tick"));
  errors = "";
  await federation.cut("ap");
  await until("the outage is reported", () => errors !== "");
  await federation.heal("ap");
  await until("the return is reported", () => errors.includes("again"));
  out = "";
  await until("ap prints again", () => out.includes("tick"));
  expect(errors).toMatch(/^Cannot read the logs in region ap for now: .*\nRegion ap answers again\.\n$/);
});

test("all regions forget a region whose last server is forced to leave, which a local token cannot do", async () => {
  await ap.agent.kill();
  await eu.call("/v1/acl/policy/agents", { Rules: 'agent { policy = "write" }', Name: "agents" });
  const forceLeave = async (node: string, Global: boolean): Promise<number> => {
    const { SecretID: token } = await createToken({ Type: "client", Policies: ["agents"], Global });
    return (await eu.send(`/v1/agent/force-leave?node=${node}&prune=1`, {}, { token })).status;
  };
  expect([await forceLeave("agent.ap", false), await forceLeave("gone.eu", false)]).toEqual([403, 200]);
  expect(await eu.call("/v1/regions")).toContain("ap");
  expect(await forceLeave("agent.ap", true)).toBe(200);
  for (const region of [eu, us]) expect(await region.call("/v1/regions")).toEqual(["eu", "us"]);
});
