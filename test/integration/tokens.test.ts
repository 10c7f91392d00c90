import { randomUUID } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { endpoints } from "#core/api";
import { AgentProcess, drover, killStrays, scriptJob, until } from "#test/support";

interface Token {
  readonly AccessorID: string;
  readonly SecretID: string;
  readonly CreateIndex: number;
}

const CANARY = "canary-in-the-configuration";
const CONFIGURATION = `server { enabled = true }
client { enabled = true }
acl { token_min_expiration_ttl = "1ms"  replication_token = "${CANARY}" }
consul { token = "${CANARY}"  auth = "user:${CANARY}" }
vault { token = "${CANARY}" }
telemetry { circonus_api_token = "${CANARY}" }
plugin "raw_exec" { config { enabled = true } }`;
const folder = mkdtempSync(join(tmpdir(), "drover-tokens-"));
const root = randomUUID();
let agent: AgentProcess;

async function start(flags = ["-acl-enabled"]): Promise<void> {
  agent = await AgentProcess.start(
    [...flags, "-config", "agent.hcl", "-data-dir", join(folder, "data")],
    folder,
    undefined,
    "health",
  );
}

function send(path: string, token: string = root, body?: object): Promise<Response> {
  return fetch(`${agent.address}/v1/${path}`, {
    headers: { "X-Nomad-Token": token },
    ...(body && { method: "PUT", body: JSON.stringify(body) }),
  });
}

async function call<T>(path: string, body?: object): Promise<T> {
  const answer = await send(path, root, body);
  const text = await answer.text();
  expect(answer.status, text).toBe(200);
  return JSON.parse(text || "null") as T;
}

async function acl(line: string): Promise<string> {
  const [noun = "", verb = "", ...rest] = line.split(" ");
  return (await drover(["acl", noun, verb, "-token", root, ...rest], folder, agent.address)).out;
}

const newToken = (more: object = {}): Promise<Token> =>
  call("acl/token", { Type: "client", Policies: ["one"], ...more });
const newRole = (name: string): Promise<{ ID: string }> =>
  call("acl/role", { Name: name, Policies: [{ Name: "one" }] });

beforeAll(async () => {
  writeFileSync(join(folder, "agent.hcl"), CONFIGURATION);
  writeFileSync(join(folder, "secret"), `${root}\n`);
  await start();
  expect((await drover(["acl", "bootstrap", "secret"], folder, agent.address)).out).toContain(`Secret ID    = ${root}`);
  for (const name of ["one", "two"]) await call(`acl/policy/${name}`, { Name: name, Rules: "" });
}, 120_000);

afterAll(async () => {
  await agent.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true });
}, 60_000);

test("the update commands keep the fields for which no option is given", async () => {
  const { ID } = await newRole("team");
  const token = await newToken({ Name: "kept", Global: true, ExpirationTTL: "1h", Roles: [{ ID }] });
  const updated: unknown = JSON.parse(await acl(`token update -json -policy two ${token.AccessorID}`));
  expect(updated).toMatchObject({
    Name: "kept",
    SecretID: token.SecretID,
    Policies: ["two"],
    Roles: [{ ID }],
    ExpirationTTL: "1h0m0s",
  });
  expect(await acl(`role update -policy two ${ID}`)).toContain("= one,two\n");
  expect(await acl(`role update -no-merge -name crew -policy two ${ID}`)).toContain("= two\n");
});

test("a caller cannot tell foreign tokens, policies and roles from missing ones", async () => {
  const [own, foreign, { ID }] = [await newToken(), await newToken(), await newRole("foreign")];
  const read = async (path: string): Promise<string> => {
    const { status, headers } = await send(`acl/${path}`, own.SecretID);
    return `${status} ${headers.get("x-nomad-index")} ${headers.get("x-drover-hint")}`;
  };
  for (const path of [`token/${foreign.AccessorID}`, "policy/two", `role/${ID}`, "role/name/foreign"])
    expect(await read(path)).toBe(await read(`${path}0`));
  for (const path of [`token/${own.AccessorID}`, "policy/one"]) expect(await read(path)).toMatch(/^200/);
  const before = await read("policies");
  await call("acl/policy/three", { Name: "three" });
  expect(await read("policies")).toBe(before);
});

test("commands point out policies and namespaces that do not exist", async () => {
  writeFileSync(join(folder, "rule.hcl"), 'rule "r" { require = "true" message = "No." }');
  await call("namespace", { Name: "shop" });
  const apply = `policy apply -token ${root} -level advisory -namespaces shop,shpo,team-* rule rule.hcl`;
  const { out } = await drover(apply.split(" "), folder, agent.address);
  const created = await acl("token create -policy one -policy tow");
  expect((out + created).match(/\S+(?= does not exist)/g)).toEqual(['"shpo"', '"tow"']);
});

test("a denial in the default namespace suggests -namespace if that would help", async () => {
  await call("acl/policy/shop", { Name: "shop", Rules: 'namespace "shop" { policy = "read" }' });
  const hintFor = async (policy: string) =>
    (await send("jobs", (await newToken({ Policies: [policy] })).SecretID)).headers.get("x-drover-hint");
  expect(await hintFor("shop")).toContain("-namespace");
  expect(await hintFor("one")).not.toContain("-namespace");
});

test("system gc removes expired tokens", async () => {
  const token = await newToken({ ExpirationTTL: "1ms" });
  await until("the token has expired", async () => !(await send("acl/token/self", token.SecretID)).ok);
  await call("system/gc", {});
  expect((await send(`acl/token/${token.AccessorID}`)).status).toBe(404);
});

test("a task has the policies that are bound to its job", async () => {
  writeFileSync(join(folder, "policy.hcl"), 'node { policy = "read" }');
  expect(await acl("policy apply -namespace default -job bound nodes policy.hcl")).toContain("Successfully");
  const curl = `curl -so /dev/null -w '%{http_code} ' --unix-socket secrets/api.sock -H "X-Nomad-Token: $NOMAD_TOKEN"`;
  const script = `for path in nodes agent/self; do ${curl} localhost/v1/$path; done >${folder}/codes; echo $NOMAD_TOKEN >${folder}/identity`;
  await call("jobs", scriptJob("bound", script, { type: "batch", task: { Identity: { Env: true } } }));
  await until("the job has ended", async () => (await call<{ Status: string }>("job/bound")).Status === "dead");
  expect(readFileSync(join(folder, "codes"), "utf8")).toBe("200 403 ");
});

test("no answer contains a secret of the configuration, a node, a task or a token, except the token itself", async () => {
  const [allocation] = await call<Record<string, string>[]>("allocations");
  const token = await newToken();
  const ids = [token.AccessorID, "one", ...["ID", "NodeID", "EvalID", "JobID"].map((name) => allocation?.[name] ?? "")];
  const paths = Object.values(endpoints)
    .filter(
      ({ methods, kind, path }) => methods[0] === "GET" && ["read", "local"].includes(kind) && path.startsWith("/v1/"),
    )
    .flatMap(({ path }) => ids.map((id) => path.slice("/v1/".length).replace(/:\w+\+?/g, id)));
  const nodeSecret = /"secretId":"([\w-]{36})"/.exec(contentOf("data/client").toString())?.[1] ?? "";
  const secrets = [CANARY, root, token.SecretID, nodeSecret, readFileSync(join(folder, "identity"), "utf8").trim()];
  const revealing: string[] = [];
  for (const path of new Set(paths)) {
    const text = await (await send(path)).text();
    if (secrets.some((secret) => text.includes(secret))) revealing.push(path);
  }
  expect(revealing.toSorted()).toEqual([`acl/token/${token.AccessorID}`, "acl/token/self"]);
  expect(secrets.filter((secret) => agent.output.includes(secret))).toEqual([]);
});

function contentOf(part: string): Buffer {
  const paths = readdirSync(join(folder, part), { recursive: true, encoding: "utf8" }).map((name) =>
    join(folder, part, name),
  );
  return Buffer.concat(
    paths.filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile()).map((path) => readFileSync(path)),
  );
}

test("tokens survive a crash, although their secrets are not on the disk", async () => {
  const token = await newToken();
  await agent.kill();
  const stored = contentOf("data/server");
  expect([token.AccessorID, token.SecretID, root].map((text) => stored.includes(text))).toEqual([true, false, false]);
  await start();
  expect(await call(`acl/token/${token.AccessorID}`)).toEqual(token);
});

test("a reset file with the right index allows exactly one more bootstrap", async () => {
  const { CreateIndex } = await call<Token>("acl/token/self");
  const bootstrapWith = async (content: string | number): Promise<string> => {
    writeFileSync(join(folder, "data/server/acl-bootstrap-reset"), `${content}\n`);
    return (await send("acl/bootstrap", "", {})).text();
  };
  expect(await bootstrapWith("seven")).toContain("must contain only the reset index");
  expect(await bootstrapWith(CreateIndex + 1)).toContain("Invalid bootstrap reset index");
  expect(await bootstrapWith(CreateIndex)).toContain("SecretID");
  expect(await bootstrapWith(CreateIndex)).toContain("Invalid bootstrap reset index");
});

test("a server with tokens warns if it is restarted without access control", async () => {
  const warning = "has ACL tokens, but access control is off";
  expect(agent.output).not.toContain(warning);
  await agent.stop();
  await start([]);
  await until("the warning", async () => agent.output.includes(warning));
});
