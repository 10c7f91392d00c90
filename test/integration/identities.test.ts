import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createRemoteJWKSet, decodeProtectedHeader, type JWTPayload, jwtVerify } from "jose";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  type AgentPorts,
  AgentProcess,
  type AllocRow,
  drover,
  eventLines,
  freePorts,
  scriptJob,
  until,
} from "#test/support";

// These tests share a server and a client, and each one continues from the state that the previous one left.
const ISSUER = "https://drover.example.test";
/** On each start, the script appends its tokens to the file `starts`. It exits when the file `quit` appears. */
const SCRIPT = `cd $NOMAD_TASK_DIR; trap 'echo >> signals' HUP; echo "$NOMAD_TOKEN$NOMAD_TOKEN_my_db" >> starts
until [ -e quit ]; do sleep 0.2; done; rm quit; exit 1`;
const database = { Name: "my-db", Audience: ["db"], TTL: 10e9 };
const folder = mkdtempSync(join(tmpdir(), "drover-identities-"));
let ports: AgentPorts;
let server: AgentProcess;
let client: AgentProcess;
let web: string;

async function startServer(): Promise<void> {
  server = await AgentProcess.start(
    ["-config", "server.hcl", "-data-dir", join(folder, "server")],
    folder,
    ports,
    "health",
  );
}

async function startClient(...flags: string[]): Promise<void> {
  client = await AgentProcess.start(
    ["-config", "client.hcl", "-data-dir", join(folder, "client"), ...flags],
    folder,
    undefined,
    "answer",
  );
}

async function command(line: string): Promise<string> {
  return (await drover(line.split(" "), folder, server.address)).out.trim();
}

async function allocationOf(id: string): Promise<AllocRow | undefined> {
  return (await server.call<AllocRow[]>(`/v1/job/${id}/allocations`))[0];
}

/** Registers a job, waits until it is placed, and returns the folder of its task. */
async function run(id: string, task: object, more: object = {}): Promise<string> {
  const group = {
    RestartPolicy: { Attempts: 9, Interval: 600e9, Delay: 1e8, Mode: "fail" },
    ReschedulePolicy: { Attempts: 0, Unlimited: false },
  };
  const { Job } = scriptJob(id, SCRIPT, { task, group }) as { Job: object };
  await server.call("/v1/jobs", { Job: { ...Job, ...more } });
  return join(folder, "client/alloc", (await until("the job is placed", () => allocationOf(id))).ID, "main");
}

function read(task: string, path: string): string {
  return existsSync(join(task, path)) ? readFileSync(join(task, path), "utf8") : "";
}

function tokenOfStart(task: string, start: number): Promise<string> {
  return until(`start ${start} of the task`, () => read(task, "local/starts").split("\n")[start - 1] || undefined);
}

async function verify(token: string, audience = "nomadproject.io"): Promise<JWTPayload> {
  const keys = createRemoteJWKSet(new URL("/.well-known/jwks.json", server.address), { timeoutDuration: 60_000 });
  return (await jwtVerify(token, keys, { issuer: ISSUER, audience, clockTolerance: 120 })).payload;
}

beforeAll(async () => {
  ports = await freePorts();
  const introduction = 'client_introduction { enforcement = "strict" }';
  writeFileSync(
    join(folder, "server.hcl"),
    `server {\nenabled = true\noidc_issuer = "${ISSUER}"\n${introduction}\n}\n`,
  );
  const plugin = 'plugin "raw_exec" {\nconfig { enabled = true }\n}\n';
  writeFileSync(
    join(folder, "client.hcl"),
    `client {\nenabled = true\nservers = ["127.0.0.1:${ports.rpc}"]\n}\n${plugin}`,
  );
  await startServer();
  await startClient();
});

afterAll(async () => {
  await client.stop();
  await server.stop();
  await drover(["agent", "stop-tasks", "-data-dir", join(folder, "client")], folder);
  rmSync(folder, { recursive: true, force: true });
});

test("a new node is refused until it has an introduction token", async () => {
  await until("the node is refused", () => client.output.includes("is refused because it has no introduction token"));
  expect(await server.call("/v1/nodes")).toEqual([]);
  writeFileSync(
    join(folder, "client/client/intro_token.jwt"),
    await command("node intro create -node-pool other -t {{.JWT}}"),
  );
  await until("the token in the file is refused", () => client.output.includes("is for the node pool"));
  const [token] = await Promise.all([command("node intro create -t {{.JWT}}"), client.stop()]);
  await startClient("-client-intro-token", token);
  await until("the node registers", async () => (await server.call<unknown[]>("/v1/nodes")).length === 1);
  expect(server.output).not.toContain("has no effect");
});

test("a task gets tokens that the published keys verify", async () => {
  const named = {
    ...database,
    File: true,
    Filepath: "${NOMAD_TASK_DIR}/db/token",
    ChangeMode: "signal",
    ChangeSignal: "SIGHUP",
  };
  web = await run("web", { Identity: { Env: true, File: true }, Identities: [named] });
  const token = await tokenOfStart(web, 1);
  expect(read(web, "secrets/nomad_token")).toBe(token);
  expect(statSync(join(web, "secrets/nomad_token")).mode & 0o777).toBe(0o600);
  const claims = await verify(token);
  expect(claims).toMatchObject({
    sub: "global:default:web:work:main:default",
    nomad_allocation_id: (await allocationOf("web"))?.ID,
  });
  expect(claims.exp).toBeUndefined();
  const { iat = 0, exp } = await verify(read(web, "local/db/token"), "db");
  expect(exp).toBe(iat + 10);
});

test("a job cannot get the identity of another by naming it as its parent", async () => {
  const task = await run("web/x", { Identity: { Env: true } }, { ParentID: "web" });
  expect(await verify(await tokenOfStart(task, 1))).toMatchObject({ nomad_job_id: "web/x" });
});

test("a token cannot be written outside the folder of its task", async () => {
  const task = await run("escape", { Identities: [{ ...database, File: true, Filepath: "../../token" }] });
  await until("the task fails", async () => (await allocationOf("escape"))?.ClientStatus === "failed");
  expect(eventLines((await allocationOf("escape")) as AllocRow).join()).toMatch(
    /Identity\[my-db\]: .* outside of sandbox/,
  );
  expect(read(task, "../../token")).toBe("");
});

test("after a rotation, renewed tokens come from the new key and old ones stay valid", async () => {
  const restarted = await run("restarted", { Identities: [{ ...database, Env: true, ChangeMode: "restart" }] });
  const keyId = /(\S+) +active/.exec(await command("operator root keyring rotate -now -verbose"))?.[1];
  const [{ ID: nodeId }] = await server.call<[{ ID: string }]>("/v1/nodes");
  expect(await command(`node identity renew ${nodeId}`)).toBe("");
  expect(await server.call(`/v1/node/${nodeId}`)).toMatchObject({ IdentitySigningKeyID: keyId });
  expect(await command(`node identity get ${nodeId}`)).toContain(`= node:global:default:${nodeId}:default`);
  await command("operator root keyring rotate -prepublish 1h");
  expect(await command("operator root keyring list")).toMatch(/ inactive .*\n.* active .*\n.* prepublished /);

  await until("the file is renewed", () => decodeProtectedHeader(read(web, "local/db/token")).kid === keyId);
  await until("the task gets its signal", () => read(web, "local/signals") !== "");
  await verify(read(web, "local/db/token"), "db");
  await verify(await tokenOfStart(web, 1));
  expect(await tokenOfStart(restarted, 2)).not.toBe(await tokenOfStart(restarted, 1));
  await verify(await tokenOfStart(restarted, 2), "db");
  await server.call("/v1/job/restarted", undefined, "DELETE");
});

test("a restarted client continues to renew tokens", async () => {
  await client.kill();
  const before = read(web, "local/db/token");
  await startClient();
  await until("the file is renewed", () => read(web, "local/db/token") !== before);
});

test("a task restarts while the server is away, and its tokens are valid afterwards", async () => {
  await server.kill();
  rmSync(join(web, "secrets/nomad_token"));
  writeFileSync(join(web, "local/quit"), "");
  expect(await tokenOfStart(web, 2)).toBe(await tokenOfStart(web, 1));
  const before = read(web, "local/db/token");
  await startServer();
  await verify(read(web, "secrets/nomad_token"));
  await until("the file is renewed", () => read(web, "local/db/token") !== before);
  await verify(read(web, "local/db/token"), "db");
  expect(decodeProtectedHeader(read(web, "local/db/token"))).toEqual(decodeProtectedHeader(before));
});

test("a server that has lost its keystore says so, and jobs with identities still start", async () => {
  await server.kill();
  rmSync(join(folder, "server/server/keystore"), { recursive: true });
  await startServer();
  await until("the loss is reported", () => /\.key is missing.*restore the file from a backup/s.test(server.output));
  await verify(await tokenOfStart(await run("later", { Identity: { Env: true } }), 1));
  await verify(await tokenOfStart(web, 1));
});

test("removing a key by force revokes its tokens, and a restart gives the task a new one", async () => {
  const token = await tokenOfStart(web, 1);
  const prefix = decodeProtectedHeader(token).kid?.slice(0, 8);
  expect(await command(`operator root keyring remove ${prefix}`)).toContain("root key in use");
  expect(await command(`operator root keyring remove -force ${prefix}`)).toContain("removed encryption key");
  await expect(verify(token)).rejects.toThrow("no applicable key");
  writeFileSync(join(web, "local/quit"), "");
  await verify(await tokenOfStart(web, 3));
});
