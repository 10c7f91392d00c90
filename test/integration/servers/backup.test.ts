import { randomBytes, randomUUID } from "node:crypto";
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Decrypter, Encrypter } from "age-encryption";
import { afterAll, beforeAll, expect, test } from "vitest";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import {
  type AllocRow,
  drover,
  killStrays,
  RegionClient,
  type RegionServer,
  scriptJob,
  ServerRegion,
  until,
} from "#test/support";

const config = `acl { enabled = true }
  audit { enabled = true }
  server {
    raft_multiplier = 4
    min_heartbeat_ttl = "1s"
    client_introduction { enforcement = "none" }
  }`;
const PASSPHRASE = "correct horse battery staple";
const [management, gossipKey] = [randomUUID(), randomBytes(32).toString("base64")];

let region: ServerRegion;
let servers: [RegionServer, RegionServer, RegionServer];
let task: ProcessIdentity;
let identity: string;
let roots: unknown;

const inFolder = (name: string): string => join(region.folder, name);
const operator = (verb: string, ...args: string[]) =>
  drover(["operator", verb, "-passphrase-file", "passphrase", ...args], region.folder, servers[0].address, management);

async function call<T>(
  path: string,
  body?: unknown,
  token: string = management,
  method = body ? "PUT" : "GET",
): Promise<T> {
  const request = { method, headers: { "x-nomad-token": token }, body: body ? JSON.stringify(body) : null };
  const answer = await fetch(servers[0].address + path, request);
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${path}: ${answer.status} ${text}`);
  return JSON.parse(text || "null") as T;
}

/** Encrypts the backup again with a key that is quick to derive, because each restore would otherwise take seconds. */
async function weakenBackup(): Promise<void> {
  const [decrypter, encrypter] = [new Decrypter(), new Encrypter()];
  decrypter.addPassphrase(PASSPHRASE);
  encrypter.setPassphrase(PASSPHRASE);
  encrypter.setScryptWorkFactor(4);
  writeFileSync(inFolder("backup"), await encrypter.encrypt(await decrypter.decrypt(readFileSync(inFolder("backup")))));
}

beforeAll(async () => {
  region = await ServerRegion.start({ config });
  servers = region.servers as typeof servers;
  await call("/v1/acl/bootstrap", { BootstrapSecret: management }, "");
  await new RegionClient("client", region).start();
  await call("/v1/var/nomad/jobs/web", { Items: { password: "saved" } });
  const script = `echo $$ $NOMAD_TOKEN >${inFolder("new")}; mv ${inFolder("new")} ${inFolder("task")}; while :; do sleep 1; done`;
  await call("/v1/jobs", scriptJob("web", script, { task: { Identity: { Env: true } } }));
  await until(
    "the task",
    async () =>
      (await call<AllocRow[]>("/v1/allocations"))[0]?.ClientStatus === "running" && existsSync(inFolder("task")),
  );
  const [pid, token = ""] = readFileSync(inFolder("task"), "utf8").trim().split(" ");
  [task, identity] = [identify(Number(pid)) as ProcessIdentity, token];
  await call("/v1/mesh/ca/rotate", {});
  roots = await call("/v1/mesh/ca/roots");
  for (const change of ["install", "use"]) await call(`/v1/agent/keyring/${change}`, { Key: gossipKey });
  writeFileSync(inFolder("passphrase"), `${PASSPHRASE}\n`);
  writeFileSync(inFolder("ca-key.pem"), "the key of the authority");
});

afterAll(async () => {
  if (region) killStrays(region.folder);
  await region?.close();
});

test("a backup is private and audited, and a token that may only save snapshots gets none", async () => {
  await call("/v1/acl/policy/saver", { Name: "saver", Rules: 'operator { policy = "write" }' });
  const { SecretID } = await call<{ SecretID: string }>("/v1/acl/token", { Type: "client", Policies: ["saver"] });
  expect(await operator("backup", "-token", SecretID, "backup")).toMatchObject({
    code: 1,
    out: expect.stringContaining("403"),
  });
  expect(existsSync(inFolder("backup"))).toBe(false);
  expect(await operator("backup", "-tls-file", "ca-key.pem", "backup")).toMatchObject({ code: 0 });
  expect(statSync(inFolder("backup")).mode & 0o777).toBe(0o600);
  const lines = servers.flatMap(({ dataDir }) => readFileSync(join(dataDir, "audit/audit.log"), "utf8").split("\n"));
  const events = lines
    .filter((line) => line.includes("keyring.export"))
    .map((line) => (JSON.parse(line) as { event: string }).event);
  expect(events.toSorted()).toEqual(["denied", "received", "succeeded"]);
  await weakenBackup();
});

test("a restore changes nothing if the target is in use or the file is incomplete", async () => {
  const occupied = await operator("restore", "-data-dir", servers[0].dataDir, "backup");
  expect(occupied).toMatchObject({ code: 1, out: expect.stringContaining("already contains the state of a server") });
  writeFileSync(inFolder("truncated"), readFileSync(inFolder("backup")).subarray(0, -1));
  const truncated = await operator("restore", "-data-dir", "new", "-tls-dir", "new", "truncated");
  expect(truncated).toMatchObject({ code: 1, out: expect.stringContaining("truncated or has been altered") });
  expect(existsSync(inFolder("new"))).toBe(false);
});

test("empty servers bring the region back, and its client keeps its task", async () => {
  // The client thus sees indexes that the backup does not reach.
  for (let count = 0; count < 20; count++)
    await call("/v1/var/nomad/jobs/web", { Items: { password: `later ${count}` } });
  await Promise.all(servers.map((server) => server.kill()));
  for (const { dataDir } of servers) rmSync(dataDir, { recursive: true });
  for (const { dataDir, name } of servers)
    expect(await operator("restore", "-data-dir", dataDir, "-tls-dir", `${name}-tls`, "backup")).toMatchObject({
      code: 0,
    });
  await Promise.all(servers.map((server) => server.start()));
  await region.leader();

  expect(await call("/v1/var/nomad/jobs/web", undefined, identity)).toMatchObject({ Items: { password: "saved" } });
  expect(await call("/v1/mesh/ca/roots")).toEqual(roots);
  expect(await call("/v1/agent/keyring/list")).toMatchObject({ Keys: { [gossipKey]: 3 } });
  expect(readFileSync(inFolder("server-1-tls/ca-key.pem"), "utf8")).toBe("the key of the authority");

  await call("/v1/jobs", scriptJob("after", "true", { type: "batch" }));
  await until(
    "a new task",
    async () => (await call<AllocRow[]>("/v1/job/after/allocations"))[0]?.ClientStatus === "complete",
  );
  expect(await call("/v1/job/web/allocations")).toMatchObject([{ ClientStatus: "running" }]);
  expect(isSame(task)).toBe(true);
  await call("/v1/job/web", undefined, management, "DELETE");
  await until("the end of the restored task", () => !isSame(task));
});

test("a single restored server leads at once, survives a restart, and gives its state to an empty server", async () => {
  await Promise.all(servers.map((server) => server.kill()));
  const [first, second] = servers;
  for (const { dataDir } of servers) rmSync(dataDir, { recursive: true });
  await operator("restore", "-data-dir", first.dataDir, "backup");
  first.config = [config, "server { bootstrap_expect = 1 }"];
  await first.start();
  await call("/v1/var/new", { Items: { value: "kept" } });
  await first.kill();
  first.config = [config, `server { encrypt = "${gossipKey}" }`];
  second.config = [config, `server {\n encrypt = "${gossipKey}"\n retry_join = ["${first.gossipAddress}"]\n}`];
  await Promise.all([first.start(), second.start()]);
  await until("the second server has the state", async () => {
    const read = (path: string) =>
      fetch(`${second.address}/v1/var/${path}?stale`, { headers: { "x-nomad-token": management } });
    return (await read("new")).ok && (await read("nomad/jobs/web")).ok;
  });
});

test("a backup that lacks a key of the keystore does not look like a success", async () => {
  for (const { dataDir } of servers) rmSync(join(dataDir, "server/keystore"), { recursive: true, force: true });
  expect(await operator("backup", "incomplete")).toMatchObject({
    code: 2,
    out: expect.stringContaining("the backup cannot decrypt what that key protects"),
  });
});
