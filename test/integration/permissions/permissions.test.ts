import { randomUUID } from "node:crypto";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { WebSocket } from "ws";
import { drover, eventLines, scriptJob, until } from "#test/support";
import { SecuredRegion, type User } from "./secured-region.ts";

const WRITE_RED = 'namespace "red" { policy = "write" }';
const NODE_EXEC = 'namespace "red" { capabilities = ["alloc-exec", "alloc-node-exec"] }';
const region = new SecuredRegion();
let red: User;
let own: Awaited<ReturnType<SecuredRegion["run"]>>;
let foreign: typeof own;

const idleJob = (id: string, group: object = {}): object => scriptJob(id, "true", { count: 0, group });
const withFields = (job: object, fields: object): object => ({ Job: { ...(job as { Job: object }).Job, ...fields } });
const statusOf = async (...sent: Parameters<SecuredRegion["send"]>): Promise<number> =>
  (await region.send(...sent)).status;
const logsOf = (id: string): string => `/v1/client/fs/logs/${id}?task=main&type=stdout&plain=true`;
const outputOf = (id: string): Promise<string> =>
  until("output", async () => (await region.send(region.root, `GET ${logsOf(id)}`)).text.trim() || undefined);
const variableRule = (path: string, capability: string): string =>
  `namespace "red" { variables { path "${path}" { capabilities = ["${capability}"] } } }`;

beforeAll(async () => {
  await region.start();
  for (const name of ["red", "blue", "quiet"]) await region.manage("PUT /v1/namespace", { Name: name });
  red = await region.user(`${WRITE_RED} node { policy = "read" } node_pool "*" { policy = "read" }`);
  const group = {
    Networks: [{ DynamicPorts: [{ Label: "http" }] }],
    Services: [{ Name: "web", Provider: "nomad", PortLabel: "http" }],
    Scaling: { Min: 1, Max: 2, Policy: { autoscaler: "external", check: [] } },
  };
  const job = scriptJob("web", "echo up; exec sleep 600", { group });
  [own, foreign] = await Promise.all([region.run("red", job), region.run("blue", job)]);
  await until("services", async () => (await region.manage<unknown[]>("GET /v1/service/web?namespace=*")).length === 2);
});

afterAll(() => region.stop());

describe.concurrent("another namespace", () => {
  test.for([
    "jobs",
    "jobs/statuses",
    "allocations",
    "evaluations",
    "deployments",
    "services",
    "service/web",
    "scaling/policies",
    "scaling/statuses",
    "namespaces",
    "node/pool/default/jobs",
    "node/NODE/allocations",
  ])("is left out of /v1/%s", async (path) => {
    const line = `GET /v1/${path.replace("NODE", own.NodeID)}?namespace=*`;
    expect((await region.send(region.root, line)).text).toContain('"blue"');
    const { text } = await region.send(red.secret, line);
    expect(text).toContain('"red"');
    expect(text).not.toContain('"blue"');
  });

  test("cannot be counted, named in a body, or found in a pagination token", async () => {
    const count = await region.send(red.secret, 'GET /v1/evaluations/count?namespace=*&filter=Namespace=="blue"');
    expect(JSON.parse(count.text)).toMatchObject({ Count: 0 });
    const named = { Jobs: [{ ID: "web", Namespace: "blue" }] };
    expect((await region.send(red.secret, "POST /v1/jobs/statuses?namespace=red", named)).text).toBe("[]");
    const page = "GET /v1/jobs?namespace=*&prefix=web&per_page=1&reverse=true";
    expect(await region.send(red.secret, page)).toMatchObject({ status: 200, nextToken: null });
  });

  test.for(["GET /v1/allocation/ID", "PUT /v1/allocation/ID/stop", "GET /v1/client/fs/ls/ID", "GET /v1/evaluation/ID"])(
    "has objects that look like missing ones: %s",
    async (line) => {
      const ask = async (id: string): Promise<string> =>
        JSON.stringify(await region.send(red.secret, `${line.replace("ID", id)}?namespace=red`)).replace(id, "ID");
      const hidden = await ask(line.includes("evaluation") ? foreign.EvalID : foreign.ID);
      expect(hidden).toBe(await ask(randomUUID()));
      expect(hidden).toContain('"status":404');
    },
  );

  test("cannot be searched (CVE-2023-3300)", async () => {
    await region.manage("PUT /v1/var/web-secret?namespace=red", { Items: { key: "value" } });
    const search = async (secret: string): Promise<string> =>
      (await region.send(secret, "POST /v1/search/fuzzy?namespace=*", { Text: "WEB", Context: "all" })).text;
    expect(await search(region.root)).toMatch(/blue.*web-secret/);
    expect(await search(red.secret)).toContain('"services":[{"ID":"web","Scope":["red","web","work"]}]');
    expect(await search(red.secret)).not.toMatch(/blue|web-secret/);
    const find = async (id: string): Promise<string> =>
      (await region.send(red.secret, "POST /v1/search?namespace=*", { Prefix: id.slice(0, 7), Context: "all" })).text;
    expect(await find(own.ID)).toContain(own.ID);
    expect(await find(foreign.ID)).toContain('"allocs":null');
  });

  test("is left out of the event stream, which ends with its permissions (CVE-2025-0937, CVE-2022-3867)", async () => {
    const { secret, policy } = await region.user(WRITE_RED);
    const stream = await fetch(`${region.address}/v1/event/stream?namespace=*`, {
      headers: { "X-Nomad-Token": secret },
    });
    let text = "";
    const read = async (): Promise<void> => {
      for await (const chunk of stream.body ?? []) text += Buffer.from(chunk as Uint8Array).toString();
    };
    const ended = read().catch(String);
    await region.manage("PUT /v1/var/evented?namespace=red", { Items: { key: "value" } });
    await region.manage("PUT /v1/jobs?namespace=blue", idleJob("evented"));
    await region.run(
      "red",
      scriptJob("evented", "exec sleep 600", { group: { Services: [{ Name: "evented", Provider: "nomad" }] } }),
    );
    await until("the service", () => text.includes("ServiceRegistration"));
    await region.manage("DELETE /v1/job/evented?namespace=red&purge=true");
    await until("the end of the service", () => text.includes("ServiceDeregistration"));
    expect(text).toContain('{"Job":{"ID":"evented","Namespace":"red"},"Deleted":true}');
    expect(text).not.toMatch(/"blue"|"Topic":"(Variable|Node|ACL)/);
    await region.putPolicy(policy, 'namespace "quiet" { policy = "read" }');
    expect(await ended).toContain("terminated");
  });

  test("neither raises the index nor wakes a blocking query", async () => {
    const { secret } = await region.user('namespace "quiet" { policy = "read" }');
    const { index } = await region.send(secret, "GET /v1/jobs?namespace=*");
    const waiting = region.send(secret, `GET /v1/jobs?namespace=*&index=${index}`);
    await region.manage("PUT /v1/jobs?namespace=blue", idleJob("noise"));
    expect((await region.send(secret, "GET /v1/jobs?namespace=*")).index).toBe(index);
    await region.manage("PUT /v1/jobs?namespace=quiet", idleJob("signal"));
    expect((await waiting).text).toContain("signal");
  });

  test("cannot be reached through the body of a write", async () => {
    const job = idleJob("intruder");
    expect(await statusOf(red.secret, "PUT /v1/jobs", withFields(job, { Namespace: "red" }))).toBe(200);
    expect(
      await statusOf(red.secret, "PUT /v1/jobs", { ...withFields(job, { Namespace: "red" }), Namespace: "blue" }),
    ).toBe(403);
    await region.send(red.secret, "PUT /v1/jobs", withFields(job, { Namespace: "red", namespace: "blue" }));
    await region.send(red.secret, "PUT /v1/jobs?namespace=red", withFields(job, { Namespace: "blue" }));
    expect(await statusOf(region.root, "GET /v1/job/intruder?namespace=blue")).toBe(404);
    const volume = { Volume: { Name: "data", Namespace: "blue" } };
    expect(await statusOf(red.secret, "PUT /v1/volume/host/create?namespace=red", volume)).toBe(403);
  });

  test("has logs that stay hidden after their allocation is garbage collected", async () => {
    const { ID: id, NodeID: node } = await region.run(
      "blue",
      scriptJob("past", "echo old", { type: "batch" }),
      "complete",
    );
    await until("collection", async () => (await statusOf(region.root, `PUT /v1/client/allocation/${id}/gc`)) === 200);
    const blue = await region.user('namespace "blue" { capabilities = ["read-logs"] }');
    const line = `GET ${logsOf(id)}&kept_on=${node}&namespace=*`;
    expect((await region.send(blue.secret, line)).text).toBe("old\n");
    expect(await statusOf(red.secret, line)).toBe(404);
    expect((await region.send(red.secret, "GET /v1/client/logs/kept?namespace=*")).text).not.toContain(id);
  });
});

describe.concurrent("a submitter", () => {
  test("needs a rule for a host volume to register, plan or restore a job", async () => {
    const job = idleJob("mounts", { Volumes: { data: { Name: "data", Type: "host", Source: "data" } } });
    const reader = await region.user(`${WRITE_RED} host_volume "d*" { policy = "read" }`);
    const writer = await region.user(`${WRITE_RED} host_volume "d*" { policy = "write" }`);
    expect(await statusOf(writer.secret, "PUT /v1/jobs?namespace=red", job)).toBe(200);
    await region.manage("PUT /v1/jobs?namespace=red", idleJob("mounts"));
    for (const path of ["jobs", "job/mounts", "job/mounts/plan", "job/mounts/revert"]) {
      const { hint } = await region.send(reader.secret, `PUT /v1/${path}?namespace=red`, { ...job, JobID: "mounts" });
      expect(hint).toContain('"mount-readwrite" on host_volume "data"');
    }
  });

  test("who may only list jobs cannot filter by their tasks", async () => {
    const { secret } = await region.user('namespace "red" { capabilities = ["list-jobs"] }');
    const line = "GET /v1/jobs?namespace=red&filter=TaskGroups+is+not+empty";
    expect((await region.send(red.secret, line)).text).toContain('"web"');
    expect((await region.send(secret, line)).text).toBe("[]");
  });

  test("cannot reach a denied node pool through the pool all", async () => {
    const { secret } = await region.user(`${WRITE_RED} node_pool "gpu" { policy = "deny" }`);
    const submit = (pool: string) =>
      statusOf(secret, "PUT /v1/jobs?namespace=red", withFields(idleJob("pooled"), { NodePool: pool }));
    expect([await submit("default"), await submit("all")]).toEqual([200, 403]);
  });

  test("sees nodes in the answer of job why only with permission to read nodes", async () => {
    await region.manage("PUT /v1/jobs?namespace=red", withFields(scriptJob("lost", "true"), { Datacenters: ["moon"] }));
    const line = "GET /v1/job/lost/why?namespace=red";
    expect((await region.send(red.secret, line)).text).toContain(own.NodeID);
    expect((await region.send((await region.user(WRITE_RED)).secret, line)).text).toContain('"Nodes":[]');
  });

  test("can use the command line with the least permissions, and is told which one is missing", async () => {
    const run = ({ secret }: User, verb: string, ...rest: string[]) =>
      drover(["job", verb, "-namespace=red", `-token=${secret}`, ...rest], region.folder, region.address);
    const task = 'task "main" {\ndriver = "raw_exec"\nconfig { command = "/bin/true" }\n}';
    writeFileSync(join(region.folder, "cli.hcl"), `job "cli" {\ntype = "batch"\ngroup "work" {\n${task}\n}\n}`);
    const submitter = await region.user('namespace "red" { capabilities = ["register-job", "read-job"] }');
    expect(await run(submitter, "run", "cli.hcl")).toMatchObject({ code: 0 });
    const stopper = await region.user('namespace "red" { capabilities = ["deregister-job"] }');
    expect((await run(stopper, "stop", "-purge", "cli")).out).toContain('"purge-job" in namespace "red"');
    expect(await run(stopper, "stop", "-detach", "cli")).toMatchObject({ code: 0 });
  });
});

describe.concurrent("variables", () => {
  test("do not show their items to a caller that may only write", async () => {
    await region.manage("PUT /v1/var/drop?namespace=red", { Items: { key: "hidden" } });
    const { secret } = await region.user(variableRule("drop", "write"));
    const conflict = await region.send(secret, "PUT /v1/var/drop?namespace=red&cas=0", { Items: { key: "new" } });
    const lock = await region.send(secret, "PUT /v1/var/drop?namespace=red&lock-acquire", { Lock: {} });
    expect([conflict.status, lock.status]).toEqual([409, 200]);
    expect(conflict.text + lock.text).not.toContain("hidden");
  });

  test("do not reveal the id of a lock to a reader, not even through a filter", async () => {
    const { Lock: lock } = await region.manage<{ Lock: { ID: string } }>(
      "PUT /v1/var/lock?namespace=red&lock-acquire",
      { Lock: { TTL: "1h" } },
    );
    const { secret } = await region.user(variableRule("lock", "read"));
    for (const path of ["var/lock", "vars"])
      expect((await region.send(secret, `GET /v1/${path}?namespace=red`)).text).toContain('"ID":""');
    const guess = `GET /v1/vars?namespace=red&filter=VariableMetadata.Lock.ID=="${lock.ID}"`;
    expect((await region.send(secret, guess)).text).toBe("[]");
  });
});

describe.concurrent("a task", () => {
  const template = (path: string) => ({
    EmbeddedTmpl: `{{ with nomadVar "${path}" }}{{ .key }}{{ end }}`,
    DestPath: `local/${path.replaceAll("/", "-")}`,
  });

  test("renders its own variables, those of its policies, and services", async () => {
    const paths = ["nomad/jobs/reader/work/main", "shared"];
    for (const path of paths) await region.manage(`PUT /v1/var/${path}?namespace=red`, { Items: { key: "+" } });
    await region.putPolicy("reader", variableRule("shared", "read"), { Namespace: "red", JobID: "reader" });
    const services = { EmbeddedTmpl: '{{ len (nomadService "web") }}', DestPath: "local/web" };
    const task = { Templates: [...paths.map(template), services] };
    const alloc = await region.run(
      "red",
      scriptJob("reader", "echo $(cat local/*)", { type: "batch", task }),
      "complete",
    );
    expect(await outputOf(alloc.ID)).toBe("++1");
  });

  test.for([
    ["template", { Templates: [template("nomad/jobs/reader")] }],
    ["secret", { Secrets: [{ Name: "stolen", Provider: "nomad", Path: "nomad/jobs/reader" }] }],
  ] as const)("fails with the reason if its %s names a variable of another job", async ([kind, task]) => {
    const alloc = await region.run("red", scriptJob(`reader-${kind}`, "true", { task }), "failed");
    expect(eventLines(alloc).join()).toContain('"read" on variable "nomad/jobs/reader"');
  });

  test("can call the API with its identity until its allocation ends", async () => {
    const task = { Identity: { Env: true }, Identities: [{ Name: "other", Audience: ["example.com"], Env: true }] };
    const alloc = await region.run(
      "red",
      scriptJob("caller", "echo $NOMAD_TOKEN $NOMAD_TOKEN_other; exec sleep 600", { task }),
    );
    const [identity = "", forOthers = ""] = (await outputOf(alloc.ID)).split(" ");
    const lines = [
      "services?namespace=red",
      "var/nomad/jobs/caller?namespace=red",
      "services?namespace=blue",
      "jobs?namespace=red",
    ];
    expect(await Promise.all(lines.map((line) => statusOf(identity, `GET /v1/${line}`)))).toEqual([200, 404, 403, 403]);
    expect((await region.send(forOthers, "GET /v1/services?namespace=red")).hint).toContain("audience");
    const waiting = region.send(identity, "GET /v1/services?namespace=red&index=999999");
    await region.manage("DELETE /v1/job/caller?namespace=red");
    expect((await waiting).hint).toContain("has ended");
  });
});

describe.concurrent("an open request", () => {
  async function openCommand(secret: string, task = "main"): Promise<WebSocket> {
    const command = JSON.stringify(["/bin/sh", "-c", "echo in; exec cat"]);
    const query = new URLSearchParams({ task, command, ws_handshake: "true" }).toString();
    const socket = new WebSocket(`${region.address}/v1/client/allocation/${own.ID}/exec?${query}`);
    await once(socket, "open");
    socket.send(JSON.stringify({ version: 1, auth_token: secret }));
    return socket;
  }
  const nextMessage = async (socket: WebSocket): Promise<string> => String((await once(socket, "message"))[0]);

  test("for a command without isolation needs alloc-node-exec, and ends with its token", async () => {
    expect(await nextMessage(await openCommand(red.secret))).toContain("alloc-node-exec");
    expect(await nextMessage(await openCommand(red.secret, ""))).toContain("must provide task name");
    const { secret, accessor } = await region.user(NODE_EXEC);
    const socket = await openCommand(secret);
    expect(await nextMessage(socket)).toContain("stdout");
    const closed = once(socket, "close");
    await region.manage(`DELETE /v1/acl/token/${accessor}`);
    expect((await closed).join()).toBe("1008,Permission denied");
  });

  test("for logs ends with the role that allowed it", async () => {
    const role = await region.manage<{ ID: string }>("PUT /v1/acl/role", {
      Name: "red",
      Policies: [{ Name: red.policy }],
    });
    const { secret } = await region.user("", { Roles: [{ ID: role.ID }] });
    const logs = await fetch(`${region.address}${logsOf(own.ID)}&follow=true`, {
      headers: { Authorization: `Bearer ${secret}` },
    });
    expect(logs.status).toBe(200);
    await region.manage(`DELETE /v1/acl/role/${role.ID}`);
    await expect(logs.text()).rejects.toThrow("terminated");
  });

  test("that waits for a change ends when its token expires", async () => {
    const { secret } = await region.user(WRITE_RED, { ExpirationTTL: "2s" });
    expect((await region.send(secret, "GET /v1/jobs?namespace=red&index=999999")).hint).toContain("expired");
  });

  test("that waits for a change is answered with the permissions that remain", async () => {
    const { secret, policy } = await region.user('namespace "*" { policy = "read" }');
    let text: string | undefined;
    void region.send(secret, "GET /v1/jobs?namespace=*&index=999999").then((answer) => (text = answer.text));
    await region.send(secret, "GET /v1/jobs");
    // The test cannot see when the query begins to wait, so it keeps changing the policy until the query returns.
    let changes = 0;
    await until("the answer", () => region.putPolicy(policy, `${WRITE_RED} # ${changes++}`).then(() => text));
    expect(text).toContain('"red"');
    expect(text).not.toContain('"blue"');
  });
});

describe.concurrent("a stranger", () => {
  test("cannot register a node", () => {
    expect(region.nodesBeforeIntroduction).toEqual([]);
  });

  test("cannot read or redirect a client-only agent", async () => {
    const { secret } = await region.user('agent { policy = "read" }');
    for (const line of ["GET /v1/agent/self", "GET /v1/agent/servers"])
      expect([await statusOf("", line), await statusOf(secret, line)]).toEqual([403, 200]);
    expect(await statusOf(secret, "PUT /v1/agent/servers?address=127.0.0.1:1")).toBe(403);
  });

  test("finds only those services in DNS that the anonymous policy allows", async () => {
    await region.putPolicy("anonymous", 'namespace "red" { capabilities = ["read-services"] }');
    for (const port of region.dnsPorts) {
      const resolver = new Resolver();
      resolver.setServers([`127.0.0.1:${port}`]);
      expect(await resolver.resolveSrv("web.service.red.ns.drover")).toHaveLength(1);
      await expect(resolver.resolveSrv("web.service.blue.ns.drover")).rejects.toThrow("ENOTFOUND");
    }
    expect(await statusOf(randomUUID(), "GET /v1/services?namespace=red")).toBe(403);
  });
});
