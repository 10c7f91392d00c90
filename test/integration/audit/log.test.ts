import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import {
  appendFileSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SignJWT } from "jose";
import { afterAll, beforeAll, expect, test } from "vitest";
import { WebSocket } from "ws";
import { type AuditEvent, rotatedFiles } from "#core/audit";
import { drover, GovernedServer, rootComponents, SmallDisk } from "#test/support";

type Line = Omit<AuditEvent, "event"> & { event: string; sequence: number; count: number };

const KEPT_FILES = 8;
const server = new GovernedServer();
const folder = mkdtempSync(join(tmpdir(), "drover-audit-"));
let disk: SmallDisk | undefined;

const rotated = () => rotatedFiles("audit.log", readdirSync(folder)).map(({ name }) => name);
const text = () => [...rotated(), "audit.log"].map((name) => readFileSync(join(folder, name), "utf8")).join("");
const lines = () =>
  text()
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as Line);
const last = () => lines().at(-1);
const counted = (kind: string) => lines().reduce((sum, { event, count }) => sum + (event === kind ? count : 0), 0);
const verify = (...args: string[]) => drover(["audit", "verify", ...args], server.folder);
const putVariable = (path: string) => server.send("PUT", `/v1/var/${path}`, { Items: { Name: "hunter2" } });

beforeAll(async () => {
  const mounted = rootComponents() ? SmallDisk.mount(folder, 2) : undefined;
  if (typeof mounted === "string") throw new Error(mounted);
  disk = mounted;
  await server.start(`audit {
    enabled = true
    sink "file" { type = "file" path = "${folder}/audit.log" rotate_bytes = 30000 rotate_max_files = ${KEPT_FILES} }
    filter "quiet" { type = "HTTPEvent" endpoints = ["/v1/var/quiet/*"] stages = ["*"] operations = ["PUT"] }
  }`);
});

afterAll(async () => {
  await server.remove();
  disk?.unmount();
  rmSync(folder, { recursive: true });
});

test("actions and denials are recorded with their caller and without secrets", async () => {
  const { AccessorID, SecretID } = await server.tokenWith("reader", 'namespace "default" { policy = "read" }');
  expect(last()).toMatchObject({ event: "succeeded", received: lines().at(-2)?.sequence, details: { AccessorID } });
  await server.send("DELETE", "/v1/job/web", undefined, SecretID);
  await server.send("GET", "/v1/jobs");
  await putVariable("quiet/a");
  expect(last()).toMatchObject({
    event: "denied",
    path: "/v1/job/web",
    address: "127.0.0.1",
    caller: { accessor: AccessorID, roles: ["reader"] },
  });
  await putVariable("app");
  await server.send("DELETE", `/v1/acl/token/${SecretID}`);
  expect(last()).toMatchObject({ event: "failed" });
  const unknown = randomUUID();
  await server.send("GET", "/v1/nodes", undefined, unknown);
  expect(last()).toMatchObject({ event: "denied", caller: { kind: "anonymous" } });
  for (const secret of [server.secret, SecretID, unknown, "hunter2"]) expect(text()).not.toContain(secret);
  expect(statSync(join(folder, "audit.log")).mode & 0o777).toBe(0o600);
});

test("a sign-in is recorded with its method and the new accessor, and without the JWT", async () => {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const keys = [publicKey.export({ type: "spki", format: "pem" })];
  const Config = { JWTValidationPubKeys: keys, SigningAlgs: ["ES256"], BoundAudiences: ["drover"] };
  await server.put("/v1/acl/auth-method", {
    Name: "ci",
    Type: "JWT",
    TokenLocality: "local",
    MaxTokenTTL: "1h",
    Config,
  });
  await server.put("/v1/acl/binding-rule", { AuthMethod: "ci", BindType: "management" });
  const jwt = await new SignJWT({ sub: "ada", aud: "drover" })
    .setProtectedHeader({ alg: "ES256" })
    .setExpirationTime("1h")
    .sign(privateKey);
  await server.send("PUT", "/v1/acl/login", { AuthMethodName: "ci", LoginToken: `${jwt}AA` });
  expect(last()).toMatchObject({ event: "denied", details: { AuthMethodName: "ci" } });
  const answer = await server.put("/v1/acl/login", { AuthMethodName: "ci", LoginToken: jwt });
  const { AccessorID, SecretID } = JSON.parse(answer) as { AccessorID: string; SecretID: string };
  expect(last()).toMatchObject({ event: "succeeded", details: { AuthMethodName: "ci", AccessorID } });
  for (const secret of [jwt, SecretID]) expect(text()).not.toContain(secret);
});

test("the command of an exec session is recorded without its arguments", async () => {
  const query = new URLSearchParams({ task: "db", command: '["mysql","-phunter2"]', ws_handshake: "true" }).toString();
  const socket = new WebSocket(`${server.agent.address}/v1/client/allocation/${randomUUID()}/exec?${query}`);
  await once(socket, "open");
  socket.send(JSON.stringify({ version: 1, auth_token: server.secret }));
  await once(socket, "close");
  expect(last()).toMatchObject({ status: 101, caller: { management: true } });
  expect(last()?.details).toEqual({ task: "db", program: "mysql" });
});

test("refusals and overrides name the admission policy", async () => {
  await server.put("/v1/admission/policy/freeze", {
    EnforcementLevel: "soft-mandatory",
    Policy: 'rule "r" { require = "false" message = "Not today." }',
  });
  const Job = { ID: "web", TaskGroups: [{ Name: "g", Tasks: [{ Name: "t", Driver: "exec" }] }] };
  await server.send("PUT", "/v1/jobs", { Job });
  expect(last()).toMatchObject({ event: "denied", details: { job: "web", refusedBy: "freeze" } });
  await server.put("/v1/jobs", { Job, PolicyOverride: true });
  expect(last()).toMatchObject({ event: "succeeded", details: { job: "web", overridden: "freeze" } });
});

test.skipIf(!rootComponents())("on a full disk, no action runs unless it can be logged", async () => {
  disk?.fill();
  let written = 0;
  // The last page of the file still has room for a few lines.
  while (written < 20 && (await putVariable(`full/${written}`)).status === 200) written += 1;
  expect(await putVariable("full/refused")).toMatchObject({ status: 503 });
  expect(JSON.parse((await server.send("GET", "/v1/vars?prefix=full/")).text)).toHaveLength(written);
  disk?.free();
  expect(await putVariable("after")).toMatchObject({ status: 200 });
  expect(counted("lost")).toBeGreaterThanOrEqual(2);
});

test("after SIGKILL, every stored write is in the audit log, and an unfinished line is removed", async () => {
  const writes = Array.from({ length: 40 }, (_, at) => putVariable(`killed/${at}`));
  await Promise.any(writes);
  await server.agent.kill();
  await Promise.allSettled(writes);
  appendFileSync(join(folder, "audit.log"), '{"sequence":');
  await server.restart();
  expect(last()).toMatchObject({ event: "started" });
  const stored = JSON.parse((await server.send("GET", "/v1/vars?prefix=killed/")).text) as { Path: string }[];
  expect(stored).not.toEqual([]);
  for (const { Path } of stored) expect(text()).toContain(`"/v1/var/${Path}"`);
  expect(await verify(folder)).toMatchObject({ code: 0 });
});

test("a flood of anonymous requests is counted, and hides neither a sign-in nor the denial of a token", async () => {
  const flood = () => server.send("GET", "/v1/job/flood", undefined, "");
  for (let round = 0; round < 20; round += 1) await Promise.all(Array.from({ length: 20 }, flood));
  const { AccessorID, SecretID } = await server.tokenWith("other", 'node { policy = "read" }');
  await server.send("GET", "/v1/jobs", undefined, SecretID);
  const { OneTimeToken } = JSON.parse((await server.send("PUT", "/v1/acl/token/onetime", {}, SecretID)).text) as {
    OneTimeToken: { OneTimeSecretID: string };
  };
  await server.send("PUT", "/v1/acl/token/onetime/exchange", { AccessorID, OneTimeSecretID: randomUUID() }, "");
  await server.send("PUT", "/v1/acl/token/onetime/exchange", OneTimeToken, "");
  await server.agent.stop();
  const all = lines();
  expect(all.filter(({ path }) => path === "/v1/job/flood")).toHaveLength(300);
  expect(counted("suppressed")).toBe(101);
  expect(all.findLast(({ event }) => event === "denied")?.caller.accessor).toBe(AccessorID);
  expect(all.filter(({ action }) => action === "acl.onetime.exchange")).toMatchObject([{ details: { AccessorID } }]);
  expect(text()).not.toContain(OneTimeToken.OneTimeSecretID);
});

test("verification accepts rotation, and finds changed lines, missing files and a truncated log", async () => {
  await server.restart();
  for (let round = 0; round < 10; round += 1) await Promise.all(Array.from({ length: 10 }, () => putVariable("more")));
  expect(rotated()).toHaveLength(KEPT_FILES);
  expect(lines()[0]?.sequence).toBeGreaterThan(1);
  const intact = await verify(folder);
  expect(intact).toMatchObject({ code: 0, out: expect.stringContaining("cannot find") as string });
  const copy = join(server.folder, "copy");
  const [oldest = "", second = ""] = rotated().map((name) => join(copy, name));
  cpSync(folder, copy, { recursive: true });
  rmSync(oldest);
  writeFileSync(second, readFileSync(second, "utf8").replace('"time":"2', '"time":"1'));
  writeFileSync(join(copy, "audit.log"), "");
  const { code, out } = await verify(/-anchor=\S+/.exec(intact.out)?.[0] ?? "", copy);
  expect(code).toBe(2);
  for (const problem of ["missing at the start", `${second}:1: record`, "its end was removed"])
    expect(out).toContain(problem);
});
