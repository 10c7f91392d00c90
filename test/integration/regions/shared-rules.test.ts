import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { SignJWT } from "jose";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { AgentProcess, type FederatedRegion, Federation, scriptJob, until } from "#test/support";

// The tests build on each other, because starting a federation for each would take too long.
let federation: Federation;
let [eu, us] = [] as unknown as [FederatedRegion, FederatedRegion];

type Token = Readonly<Record<"AccessorID" | "SecretID", string>>;
const DELETE = { method: "DELETE" };
const putPolicy = (region: FederatedRegion, Name: string, token = federation.token): Promise<Response> =>
  region.send(`/v1/acl/policy/${Name}`, { Name, Rules: 'namespace "*" { policy = "write" }' }, { token });

beforeAll(async () => {
  federation = await Federation.start({ regions: ["eu", "us"], hasAccessControl: true, hasClients: false });
  [eu, us] = [federation.region("eu"), federation.region("us")];
}, 120_000);
afterAll(() => federation.stop());

test("a new token, its policy and a new namespace work in the next request to another region", async () => {
  await Promise.all([putPolicy(eu, "write"), eu.call("/v1/namespace/shop", { Name: "shop" })]);
  const { AccessorID, SecretID } = await eu.call<Token>("/v1/acl/token", {
    Type: "client",
    Policies: ["write"],
    Global: true,
  });
  await us.call("/v1/jobs?namespace=shop", scriptJob("idle", "true", { count: 1 }), { token: SecretID });
  expect(await us.call(`/v1/acl/token/${AccessorID}`)).toMatchObject({ SecretID });
  await expect(us.call("/v1/namespace/shop", undefined, DELETE)).rejects.toThrow(
    "has non-terminal jobs in regions: [us]",
  );
  await us.call(`/v1/acl/token/${AccessorID}`, undefined, DELETE);
  for (const region of [us, eu])
    expect((await region.send("/v1/jobs", undefined, { token: SecretID })).status).toBe(403);
});

test("a large job is parsed only for a caller who may send jobs", async () => {
  const { Job } = scriptJob("large", "true", { count: 0 }) as { Job: object };
  const inRegion = (Region: string, length = 100_000) => ({ Job: { ...Job, Region, Meta: { a: "x".repeat(length) } } });
  const answerTo = async (path: string, body: object, token: string): Promise<string> =>
    (await us.send(path, body, { token })).text();
  // Only a server that has parsed the job can know that its region does not exist.
  expect(await answerTo("/v1/jobs", inRegion("mars", 1), "")).toBe("No path to region");
  for (const path of ["/v1/jobs", "/v1/job/large", "/v1/job/large/plan", "/v1/validate/job"])
    for (const token of ["", randomUUID()])
      expect(await answerTo(path, inRegion("mars"), token)).toBe("Permission denied");
  const { SecretID: token } = await eu.call<Token>("/v1/acl/token", { Type: "management", Global: true });
  await us.call("/v1/jobs", inRegion("eu"), { token });
  const { SecretID: local } = await eu.call<Token>("/v1/acl/token", { Type: "management" });
  await us.call("/v1/jobs?region=eu", inRegion("eu"), { token: local });
  expect([(await eu.send("/v1/job/large")).status, (await us.send("/v1/job/large")).status]).toEqual([200, 404]);
});

test("a large variable is parsed only for a caller who may write variables", async () => {
  const write = (length: number) =>
    us.send("/v1/var/large", { Namespace: "elsewhere", Items: { a: "x".repeat(length) } }, { token: "" });
  const [small, large] = [await write(1), await write(100_000)];
  expect([large.status, await large.text()]).toEqual([small.status, await small.text()]);
  // Only a server that has parsed the body can name its namespace.
  expect(small.headers.get("x-drover-hint")).toContain("elsewhere");
  expect(large.headers.get("x-drover-hint")).not.toContain("elsewhere");
});

test("local tokens stay local, and cannot change the shared rules", async () => {
  const { SecretID: token } = await us.call<Token>("/v1/acl/token", { Type: "management" });
  expect([
    (await us.send("/v1/jobs", undefined, { token })).status,
    (await eu.send("/v1/jobs", undefined, { token })).status,
  ]).toEqual([200, 403]);
  expect((await putPolicy(us, "refused", token)).headers.get("x-drover-hint")).toContain("use a global token");
  await expect(us.call("/v1/acl/bootstrap", {})).rejects.toThrow("ACL bootstrap already done");
});

test("a local token with a given accessor is created in the region that receives the request", async () => {
  const [AccessorID, token] = [crypto.randomUUID(), crypto.randomUUID()];
  await us.call("/v1/acl/token", { AccessorID, SecretID: token, Type: "client", Policies: ["none"] });
  const statuses = [us, eu].map(async (region) => (await region.send(`/v1/acl/token/${AccessorID}`)).status);
  expect(await Promise.all(statuses)).toEqual([200, 404]);
});

test.each(["global", "local"])("a sign-in outside the authority issues a %s token", async (Name) => {
  const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const Config = {
    JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })],
    BoundAudiences: ["drover"],
  };
  await us.call("/v1/acl/auth-method", { Name, Type: "JWT", TokenLocality: Name, MaxTokenTTL: "1h", Config });
  await us.call("/v1/acl/binding-rule", { AuthMethod: Name, BindType: "policy", BindName: "write" });
  const LoginToken = await new SignJWT({ sub: "ada", aud: "drover" })
    .setExpirationTime("1h")
    .setProtectedHeader({ alg: "RS256" })
    .sign(privateKey);
  const { SecretID: token } = await us.call<Token>("/v1/acl/login", { AuthMethodName: Name, LoginToken });
  const answers = await Promise.all([us, eu].map((region) => region.send("/v1/jobs", undefined, { token })));
  expect(answers.map(({ status }) => status)).toEqual([200, Name === "global" ? 200 : 403]);
});

test("the authority can be handed over, and taken by force while it is away", async () => {
  expect((await us.run("operator replication status")).out).toMatch(/eu +authority .*\nus +current +0 +0s /);
  expect(await eu.run("operator region authority set", "us")).toMatchObject({ code: 0 });
  expect((await putPolicy(eu, "second")).status).toBe(200);
  await expect(us.call("/v1/acl/bootstrap", {})).rejects.toThrow("ACL bootstrap already done");
  await until("eu has the policy", async () => (await eu.send("/v1/acl/policy/second")).ok);
  await us.agent.kill();
  await until("writes fail", async () =>
    (await (await putPolicy(eu, "refused")).text()).includes('"us", which is the authority'),
  );
  expect([
    (await eu.send("/v1/jobs")).status,
    (await eu.send("/v1/jobs", undefined, { token: randomUUID() })).status,
  ]).toEqual([200, 403]);
  expect(await eu.run("operator region authority set", "-force", "eu")).toMatchObject({ code: 0 });
  expect((await putPolicy(eu, "third")).status).toBe(200);
  await federation.restart("us");
  await until("us has the policy", async () => (await us.send("/v1/acl/policy/third")).ok);
  expect((await us.run("operator region authority get", "-t", "{{.AuthoritativeRegion}} {{.Epoch}}")).out).toBe(
    "eu 3\n",
  );
});

test("a server and a client join through a cloud provider, and its credentials appear in no output", async () => {
  // Agents under test do not use the default ports, so this fake provider reports the port given in the URL path.
  const cloud = createServer(({ url = "" }, response) =>
    response.end(`<instanceId>i</instanceId><privateIpAddress>127.0.0.1:${url.slice(1)}</privateIpAddress>`),
  );
  await once(cloud.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void cloud.close());
  const endpoint = `http://127.0.0.1:${(cloud.address() as AddressInfo).port}`;
  const stringFor = (port: number): string =>
    `provider=aws region=eu-west-1 tag_key=a tag_value=b access_key_id=K secret_access_key=HUSH endpoint=${endpoint}/${port}`;
  const start = async (name: string, port: number, ...args: string[]): Promise<AgentProcess> => {
    const common = ["-acl-enabled", "-data-dir", join(eu.folder, name), "-retry-join", stringFor(port)];
    const agent = await AgentProcess.start([...args, ...common], eu.folder, undefined, "started");
    onTestFinished(async () => void (await agent.stop()));
    return agent;
  };
  const { JWT } = await eu.call<{ JWT: string }>("/v1/acl/identity/client-introduction-token", {});
  const [refused, client, server] = await Promise.all([
    eu.run("server join", stringFor(eu.ports.serf)),
    start("node", eu.ports.rpc, "-client", "-region", "eu", "-client-intro-token", JWT),
    start("ap", eu.ports.serf, "-server", "-region", "ap", "-bootstrap-expect", "1", "-encrypt", federation.gossipKey),
  ]);
  expect(refused).toEqual({
    code: 1,
    out: expect.stringContaining("endpoint is allowed only in the agent's configuration"),
  });
  await until("the node has registered", async () => (await eu.call<unknown[]>("/v1/nodes")).length === 1);
  await until("the region has joined", async () => (await eu.call<string[]>("/v1/regions")).includes("ap"));
  const self = await fetch(`${client.address}/v1/agent/self`, { headers: { "X-Nomad-Token": federation.token } });
  expect([refused.out, client.output, server.output, eu.agent.output, await self.text()].join()).not.toContain("HUSH");
});
