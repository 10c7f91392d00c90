import { type JsonWebKey, randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { decodeJwt, decodeProtectedHeader } from "jose";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { AllocationReport } from "#core/model";
import { empty } from "#core/schema";
import { type AllocRow, until } from "#test/support";
import { type Answer, withToken } from "./api.ts";
import { forgeriesOf } from "./forgeries.ts";
import { IN_NAMESPACE, policiesFor, ruleFor } from "./grants.ts";
import {
  admissionPolicy,
  authMethod,
  clientNodeId,
  createVolume,
  hostVolume,
  idleJob,
  LASTING,
  runWeb,
} from "./objects.ts";
import { GOSSIP_KEY, newNode, Region, teamJob } from "./region.ts";
import { callAsNode, credentialsOf, isAcceptedAsServer } from "./rpc.ts";

const region = await Region.create();
const Items = { key: "value" };
let webId: string;
let volumeId: string;
/** This token may do everything in the namespace `default`, and nothing in `team`. */
let neighbour: string;

beforeAll(async () => {
  vi.stubEnv("VAULT_TOKEN", "secret of the agent");
  await region.start(true);
  // The first policy starts the process for admission policies. That start has a time limit, so trigger it before the
  // concurrent tests load the machine.
  await region.put("/v1/admission/policy/first", admissionPolicy(""));
  volumeId = await createVolume(region, "data");
  webId = await runWeb(region);
  neighbour = await tokenWith(...policiesFor(IN_NAMESPACE, "default"));
});
afterAll(() => region.stop());

const tokenWith = async (...rules: string[]) => (await region.token(rules)).SecretID;
const statusOf = async (...args: Parameters<typeof ask>) => (await ask(...args)).status;
const fileOf = (allocId: string, path: string) => join(region.folder, "client/alloc", allocId, path);

/** Sends a request such as `GET jobs` through the agent that is only a client. */
function ask(token: string, request: string, body?: object): Promise<Answer> {
  const [method = "", path] = request.split(" ");
  return region.client.send({ method, path: `/v1/${path}`, body: body && JSON.stringify(body) }, withToken(token));
}

describe.concurrent("tokens", () => {
  test("CVE-2019-16742: capabilities in one namespace do not reach an allocation in another", async () => {
    const signal = (token: string) =>
      statusOf(token, `PUT client/allocation/${webId}/signal?namespace=default`, { Signal: "SIGCONT" });
    expect([await signal(neighbour), await signal(await tokenWith(ruleFor("alloc-lifecycle")))]).toEqual([404, 200]);
  });

  test("a claim on a volume cannot be deleted from another namespace", async () => {
    const id = await region.firstId("/v1/volumes/claims?namespace=team");
    for (const name of ["default", "team", "*"])
      expect(await statusOf(neighbour, `DELETE volumes/claim/${id}?namespace=${name}`)).not.toBe(200);
    expect(await region.get("/v1/volumes/claims?namespace=team")).toMatchObject([{ ID: id }]);
  });

  test("a volume cannot be created in a node pool that the token denies", async () => {
    const token = await tokenWith(...policiesFor(IN_NAMESPACE, "default"), 'node_pool "*" { policy = "deny" }');
    const create = (node: string) =>
      ask(token, "PUT volume/host/create", hostVolume("denied", node, { Namespace: "default" }));
    expect((await create(await clientNodeId(region))).status).toBe(403);
    expect((await create("")).text).toMatch(/[1-9] nodes filtered by node pool governance/);
  });

  test("CVE-2023-1782: a client does not lend its own permissions to a request without a token", async () => {
    const requests = [
      "GET nodes",
      "GET agent/self",
      "GET var/nomad/jobs?namespace=team&for_job=web&for_group=work&for_task=main",
    ];
    for (const request of requests) expect(await statusOf("", request)).toBe(403);
    expect(await statusOf("", "PUT jobs", idleJob("intruder"))).toBe(403);
  });

  test("CVE-2023-3072: a namespace rule without a label applies only to the default namespace", async () => {
    const token = await tokenWith('namespace { policy = "read" }');
    for (const name of ["team", "policy"]) expect(await statusOf(token, `GET jobs?namespace=${name}`)).toBe(403);
    expect(await statusOf(token, "GET jobs")).toBe(200);
  });

  test("CVE-2022-24685: parsing a job needs a capability", async () => {
    const parse = (token: string) => statusOf(token, "PUT jobs/parse", { JobHCL: 'job "a" {}' });
    expect([await parse(""), await parse(neighbour)]).toEqual([403, 200]);
  });

  test("CVE-2025-0937: the events of all namespaces contain only what the token may read", async () => {
    const stream = await region.client.open(
      { method: "GET", path: "/v1/event/stream?namespace=*" },
      withToken(neighbour),
    );
    await region.put("/v1/jobs", idleJob("unseen"));
    for (const path of ["app/unseen?namespace=team", "unseen", "app/last"])
      await region.put(`/v1/var/${path}`, { Items });
    let text = "";
    for await (const part of stream) if ((text += String(part)).includes("app/last")) break;
    expect(text).toContain("app/last");
    expect(text).not.toMatch(/unseen|"team"|"Topic":"(ACL|Node)/);
  });

  test.each(["search", "search/fuzzy"])(
    "CVE-2023-3300: %s does not find variables that the token may not list",
    async (path) => {
      await region.put("/v1/var/payroll", { Items });
      const find = (token: string) => ask(token, `PUT ${path}`, { Context: "all", Prefix: "payr", Text: "payr" });
      expect((await find(region.managementToken)).text).toContain("payroll");
      expect(await find(neighbour)).toEqual({ status: 200, text: expect.not.stringContaining("payroll") });
    },
  );

  test("CVE-2024-10975: the body of a request cannot redirect a write into another namespace", async () => {
    const node = await clientNodeId(region);
    const elsewhere = { Namespace: "team", JobID: "web" };
    const paths = ["volumes?type=host&", "vars?prefix=app/intruder&", "jobs?prefix=intruder&", "job/web/versions?"];
    const state = () =>
      Promise.all(
        paths.map(async (path) =>
          JSON.stringify(await region.get(`/v1/${path}namespace=team`), ["Versions", "ModifyIndex"]),
        ),
      );
    const before = await state();
    for (const query of [
      "",
      "?namespace=default",
      "?namespace=*",
      "?namespace=default&namespace=team",
      "?namespace=team&namespace=default",
    ]) {
      const write = (path: string, body: object) => ask(neighbour, `PUT ${path}${query}`, { ...body, ...elsewhere });
      await write("volume/host/create", hostVolume("intruder", node));
      await write("volume/host/create", hostVolume("data", node, { ID: volumeId, Namespace: "default" }));
      await write("var/app/intruder", { Items });
      await write("jobs", idleJob("intruder"));
      await write("job/web/scale", { Target: { Group: "work", Namespace: "team" }, Count: 0 });
      await write("job/web/stable", { JobVersion: 0, Stable: true });
    }
    expect(await state()).toEqual(before);
  });

  test("CVE-2024-10975: a CSI volume in the body cannot name another namespace", async () => {
    const token = await tokenWith(...policiesFor(IN_NAMESPACE, "default"), ruleFor("plugin:read"));
    const register = async (Namespace: string) =>
      (await ask(token, "PUT volumes", { Volumes: [{ Namespace }] })).status;
    expect([await register("default"), await register("team")]).toEqual([500, 403]);
  });

  test.each(["expires", "is deleted"])(
    "CVE-2022-3867: events, logs, commands and blocking queries end when their token %s",
    async (end) => {
      const { AccessorID, SecretID } = await region.token(
        policiesFor(IN_NAMESPACE),
        end === "expires" ? { ExpirationTTL: "5s" } : {},
      );
      const credentials = withToken(SecretID);
      const query = region.server.get("/v1/job/web?namespace=team&index=999999999&wait=5m", credentials);
      const socket = region.client.socket(
        { method: "WS", path: `/v1/client/allocation/${webId}/exec?task=main&command=["cat"]` },
        credentials,
      );
      const [opened, closed] = [once(socket, "open"), once(socket, "close")];
      const paths = [
        "/v1/event/stream?namespace=team",
        `/v1/client/fs/logs/${webId}?task=main&type=stdout&follow=true`,
      ];
      const streams = await Promise.all(paths.map((path) => region.client.open({ method: "GET", path }, credentials)));
      await Promise.all([
        opened,
        ...streams.map((stream) =>
          once(
            stream.on("error", () => undefined),
            "data",
          ),
        ),
      ]);
      expect(streams.map(({ statusCode }) => statusCode)).toEqual([200, 200]);
      if (end === "is deleted") await region.manage("DELETE", `/v1/acl/token/${AccessorID}`);
      await until("the streams have ended", () => streams.every((stream) => stream.closed));
      expect([(await query).status, String((await closed)[1])]).toEqual([
        403,
        expect.stringContaining("Permission denied"),
      ]);
    },
  );

  test("CVE-2025-3744: an override needs its capability, and never skips a hard-mandatory policy", async () => {
    const submitter = await tokenWith(ruleFor("submit-job", "*"));
    const statuses = [];
    for (const Name of ["soft-mandatory", "hard-mandatory"]) {
      await region.put("/v1/namespace", { Name });
      await region.put(`/v1/admission/policy/${Name}`, admissionPolicy("", Name, Name));
      for (const token of [submitter, region.managementToken]) {
        const job = idleJob("override", { Namespace: Name });
        statuses.push([
          await statusOf(token, "PUT jobs", { ...job, PolicyOverride: true }),
          await statusOf(token, "PUT jobs?policy_override=true", job),
        ]);
      }
    }
    expect(statuses.map(String)).toEqual(["403,403", "200,200", "403,403", "400,400"]);
  });
});

describe.concurrent("workloads", () => {
  test("CVE-2023-1299: an identity without policies is not a management token", async () => {
    const token = await region.workloadIdentity("plain");
    expect(await statusOf(token, "GET services?namespace=team")).toBe(200);
    expect(await statusOf(token, "PUT acl/token", { Type: "management" })).toBe(403);
    expect(await statusOf(token, "GET job/plain?namespace=team")).toBe(403);
  });

  test("CVE-2023-1296: a policy can deny a job its own variables", async () => {
    const [token, path] = [await region.workloadIdentity("denied"), "var/nomad/jobs/denied?namespace=team"];
    await region.put(`/v1/${path}`, { Items });
    expect(await statusOf(token, `GET ${path}`)).toBe(200);
    const rules = 'namespace "team" { variables { path "nomad/jobs/*" { capabilities = ["deny"] } } }';
    await region.policy(rules, { JobACL: { Namespace: "team", JobID: "denied" } });
    expect(await statusOf(token, `GET ${path}`)).toBe(403);
  });

  test("CVE-2022-3866: a job cannot list the variables of other jobs", async () => {
    for (const job of ["lister", "lister-2", "other"])
      await region.put(`/v1/var/nomad/jobs/${job}?namespace=team`, { Items });
    const { text } = await ask(await region.workloadIdentity("lister"), "GET vars?namespace=*");
    expect(JSON.parse(text)).toMatchObject([{ Path: "nomad/jobs/lister" }]);
  });

  test("CVE-2025-4922: the policy of a job does not reach jobs with similar names", async () => {
    await region.policy(ruleFor("node:read"), { JobACL: { Namespace: "team", JobID: "shop" } });
    const read = async (job: string, namespace?: string) =>
      statusOf(await region.workloadIdentity(job, namespace), "GET nodes");
    expect(
      await Promise.all([read("shop"), read("sho"), read("shop-2"), read("shop/x"), read("shop", "default")]),
    ).toEqual([200, 403, 403, 403, 403]);
  });
});

describe.concurrent("secrets", () => {
  test("CVE-2019-12741: an agent does not show its replication token", async () => {
    for (const agent of [region.server, region.client])
      expect(await agent.get("/v1/agent/self", withToken(region.managementToken))).toEqual({
        status: 200,
        text: expect.not.stringContaining(region.managementToken),
      });
  });

  test("CVE-2024-12678: answers about an allocation do not contain its identity", async () => {
    const identity = readFileSync(fileOf(webId, "main/secrets/nomad_token"), "utf8");
    expect(decodeJwt(identity)["nomad_allocation_id"]).toBe(webId);
    for (const path of [
      `allocation/${webId}`,
      "allocations",
      "job/web/allocations",
      `node/${await clientNodeId(region)}/allocations`,
    ])
      expect(JSON.stringify(await region.get(`/v1/${path}?namespace=team`))).not.toContain(identity);
  });

  test("CVE-2025-1296: answers about an auth method do not contain its client secret", async () => {
    const Config = {
      OIDCDiscoveryURL: "https://127.0.0.1:1",
      OIDCClientID: "drover",
      OIDCClientSecret: randomUUID(),
      AllowedRedirectURIs: ["http://127.0.0.1/"],
    };
    const created = await region.put("/v1/acl/auth-method", { ...authMethod("sso"), Type: "OIDC", Config });
    const answers = [created, await region.get("/v1/acl/auth-method/sso"), await region.get("/v1/acl/auth-methods")];
    expect(JSON.stringify(answers) + region.output).not.toContain(Config.OIDCClientSecret);
  });

  test("CVE-2023-3299: an admission policy cannot see the secret of a token", async () => {
    const { SecretID } = await region.token([ruleFor("submit-job", "curious")], { Name: "ada" });
    const rule = (name: string, value: string) =>
      `rule "${name}" {\n require = "caller.all(key, dyn(caller[key]) != '${value}')"\n message = "I see the ${name}."\n}\n`;
    await region.put("/v1/namespace", { Name: "curious" });
    await region.put("/v1/admission/policy/curious", {
      ...admissionPolicy("", "advisory", "curious"),
      Policy: rule("name", "ada") + rule("secret", SecretID),
    });
    const { text } = await ask(SecretID, "PUT jobs?namespace=curious", idleJob("a"));
    expect(text.match(/I see the \w+/g)).toEqual(["I see the name"]);
    expect(region.output).not.toContain(SecretID);
  });

  test("CVE-2019-14802: a template cannot read the secrets in the environment of the agent", async () => {
    const Templates = [{ EmbeddedTmpl: '{{ env "NOMAD_JOB_ID" }}:{{ env "VAULT_TOKEN" }}', DestPath: "local/out" }];
    const allocId = await region.running(await region.place("template", { script: LASTING, task: { Templates } }));
    expect(readFileSync(fileOf(allocId, "main/local/out"), "utf8")).toBe("template:");
  });
});

describe.concurrent("files", () => {
  test.each(["cat", "readat"])(
    "CVE-2020-10944: a browser does not run a page that fs/%s returns",
    async (operation) => {
      writeFileSync(fileOf(webId, `alloc/${operation}.html`), "<html><script>alert(1)</script>");
      const path = `/v1/client/fs/${operation}/${webId}?path=alloc/${operation}.html&offset=0`;
      const { statusCode, headers } = (
        await region.client.open({ method: "GET", path }, withToken(region.managementToken))
      ).resume();
      expect([statusCode, headers["content-type"], headers["x-content-type-options"]]).toEqual([
        200,
        expect.stringMatching(/^text\/plain/),
        "nosniff",
      ]);
    },
  );

  test("CVE-2026-7474: the plugin of a host volume cannot be a path", async () => {
    const program = join(region.folder, "program");
    writeFileSync(program, `#!/bin/sh\ntouch ${program}.ran\n`, { mode: 0o755 });
    for (const PluginID of [program, "../program", "../../program", `${"../".repeat(10)}${program}`]) {
      const volume = hostVolume("escape", await clientNodeId(region), { PluginID, Namespace: "default" });
      expect((await ask(neighbour, "PUT volume/host/create", volume)).text).toContain("could not place volume");
    }
    expect(existsSync(`${program}.ran`)).toBe(false);
  });

  test("a task cannot have the name of the shared folder", async () => {
    await expect(region.put("/v1/jobs", teamJob("shared", { task: { Name: "alloc" } }))).rejects.toThrow(/alloc/);
  });
});

test("CVE-2021-37218, CVE-2020-7956: neither a node nor a server of another region may send Raft messages", async () => {
  const isAccepted = (key: string, name?: string) =>
    isAcceptedAsServer(region.ports.server.rpc, [key, GOSSIP_KEY], name);
  expect(await isAccepted(GOSSIP_KEY)).toBe(true);
  expect(await isAccepted(GOSSIP_KEY, "europe")).toBe(false);
  expect(await isAccepted(region.silentNode.secretId.reveal("authenticate"))).toBe(false);
});

describe("identities", () => {
  const SELF = "GET acl/policy/self";
  const joins = async (introductionToken: string) =>
    (await callAsNode(region.ports.server.rpc, { register: newNode("spare"), introductionToken })).failure === null;

  test("more than 300 forged identities are refused, even after the genuine ones were accepted", async () => {
    const [workload, node, introduction] = [
      await region.workloadIdentity("forged"),
      await region.nodeIdentity(region.silentNode),
      await region.introduction(),
    ];
    const renewed = await region.workloadIdentity("expiring", "team", { TTL: 3600e9 });
    const {
      keys: [key],
    } = await region.get<{ keys: [JsonWebKey] }>("/.well-known/jwks.json");
    for (const token of [workload, renewed, node]) expect(await statusOf(token, SELF)).toBe(200);
    const forged = new Set([workload, renewed, node].flatMap((token) => forgeriesOf(token, introduction, key)));
    expect(forged.size).toBeGreaterThan(300);
    for (const token of forged) {
      const bearer = await region.server.get("/v1/services?namespace=team", { authorization: `Bearer ${token}` });
      expect([await statusOf(token, SELF), bearer.status], token).toEqual([403, 403]);
    }
    expect(await joins(introduction)).toBe(true);
    for (const token of forgeriesOf(introduction, node, key)) expect(await joins(token), token).toBe(false);
  });

  test("a genuine identity is refused if it is for another audience or node pool, or has expired", async () => {
    const expiring = await region.workloadIdentity("brief", "team", { TTL: 1e9 });
    expect(await statusOf(await region.workloadIdentity("vault", "team", { Audience: ["vault.io"] }), SELF)).toBe(403);
    expect(await joins(await region.introduction("other-pool"))).toBe(false);
    await until("the identity has expired", () => Date.now() >= Number(decodeJwt(expiring).exp) * 1000);
    expect(await statusOf(expiring, SELF)).toBe(403);
  });

  test("only an allocation's node may get its identity, or invalidate it by reporting completion", async () => {
    const [token, other] = [await region.workloadIdentity("ended"), credentialsOf(await region.addNode())];
    const allocId = String(decodeJwt(token)["nomad_allocation_id"]);
    const reports = [empty(AllocationReport, { id: allocId, clientStatus: "complete" })];
    const port = region.ports.server.rpc;
    const signed = await callAsNode(port, {
      sign: { credentials: other, workload: { allocId, task: "main", name: "api" } },
    });
    await callAsNode(port, { reports: { credentials: other, reports } });
    const { ClientStatus } = await region.get<AllocRow>(`/v1/allocation/${allocId}`);
    expect([signed.token, ClientStatus, await statusOf(token, SELF)]).toEqual(["", "pending", 200]);
    await callAsNode(port, { reports: { credentials: credentialsOf(region.silentNode), reports } });
    expect(await statusOf(token, SELF)).toBe(403);
  });

  test("an identity survives a rotation, but not the removal of its node or its key", async () => {
    const node = await region.addNode();
    const [ofNode, ofTask] = [await region.nodeIdentity(node), await region.workloadIdentity("rotated")];
    const statuses = () => Promise.all([statusOf(ofNode, SELF), statusOf(ofTask, SELF)]);
    await region.put("/v1/operator/keyring/rotate?full=true");
    expect(await statuses()).toEqual([200, 200]);
    await region.put(`/v1/node/${node.id}/purge`);
    expect(await statuses()).toEqual([403, 200]);
    const removal = `DELETE operator/keyring/key/${decodeProtectedHeader(ofTask).kid}?force=true`;
    await until("the key is removed", async () => (await statusOf(region.managementToken, removal)) === 200);
    expect(await statuses()).toEqual([403, 403]);
  });
});

test("a timeline shows its log lines only to callers with read-logs", async () => {
  const id = await region.place("leaking", { script: "echo password; exit 1", job: { Type: "batch" } });
  await region.firstId(`/v1/event/timelines?namespace=team&prefix=${id}`);
  const read = async (path: string, ...capabilities: string[]): Promise<string> => {
    const token = await tokenWith(`namespace "team" { capabilities = ${JSON.stringify(capabilities)} }`);
    return (await region.server.get(`/v1/event/${path}`, withToken(token))).text;
  };
  expect(await read(`timeline/${id}`, "read-job", "read-logs")).toContain('"Text":"password"');
  const hidden = await read(`timeline/${id}`, "read-job");
  expect([hidden.includes("password"), hidden.includes('"LogsHidden":true')]).toEqual([false, true]);
  expect(await read("timelines?namespace=team&job=leaking", "read-job")).not.toContain("password");
  expect(await read(`timelines?namespace=team&filter=${encodeURIComponent("Logs is not empty")}`, "read-job")).toBe(
    "[]",
  );
});
