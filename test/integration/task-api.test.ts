import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, drover, killStrays, scriptJob, SplitRegion, until } from "#test/support";

// The region has no access control, and the client and the server are separate agents. The order of the tests matters:
// the last two restart the client and stop the task.
const folder = mkdtempSync(join(tmpdir(), "drover-task-api-"));
const SCRIPT = `cd ${folder}; trap 'touch stopping' INT TERM
echo "$NOMAD_UNIX_ADDR $NOMAD_TOKEN $NOMAD_ALLOC_ID" >new; mv new values; while [ -e values ]; do sleep 0.1; done`;
const WEBSOCKET = ["Connection: Upgrade", "Upgrade: websocket"];
let region: SplitRegion;
let restarted: AgentProcess | undefined;
let [address, token, allocId] = ["", "", ""];

beforeAll(async () => {
  region = await SplitRegion.start(folder, "");
  const task = { Name: "long".repeat(20), Identity: { Env: true }, KillTimeout: 30e9 };
  await region.server.call("/v1/jobs", scriptJob("caller", SCRIPT, { task }));
  await until("the task runs", () => existsSync(join(folder, "values")));
  [address = "", token = "", allocId = ""] = readFileSync(join(folder, "values"), "utf8").trim().split(" ");
  symlinkSync(address.slice("unix://".length), join(folder, "short"));
}, 120_000);

afterAll(async () => {
  await restarted?.stop();
  await region.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true });
}, 60_000);

function send(target: string, headers: readonly string[] = [], rest = ""): Promise<string> {
  const socket = connect(join(folder, "short"));
  socket.write([`${target} HTTP/1.0`, "Host: any-name", ...headers, "", rest].join("\r\n"));
  return text(socket).catch(String);
}

const asTask = (target: string): Promise<string> => send(target, [`Authorization: Bearer ${token}`]);

test.each(["jobs", "agent/health", "agent/self", "agent/servers", "client/metadata"])(
  "/v1/%s needs a valid token",
  async (path) => {
    expect(await send(`GET /v1/${path}`)).toContain("HTTP/1.1 401");
    expect(await send(`GET /v1/${path}`, [`X-Nomad-Token: ${token.slice(0, -8)}`])).toContain("HTTP/1.1 403");
    expect(await asTask(`GET /v1/${path}`)).toContain("HTTP/1.1 200");
  },
);

test("a task cannot avoid the token check by hiding that a request came through its socket", async () => {
  const many = Array.from({ length: 2100 }, (_, at) => `${at.toString(36)}:`);
  const hidden = 'PUT /v1/namespace HTTP/1.1\r\nHost: localhost\r\nContent-Length: 17\r\n\r\n{"Name":"hidden"}';
  const exec = `GET /v1/client/allocation/${allocId}/exec`;
  const answers = [
    await send("GET /v1/jobs", many),
    await send("GET /v1/jobs", ["Connection: close, X-Drover-Task-Api", "X-Drover-Task-Api:"]),
    await send("GET /v1/jobs", [...many, `Content-Length: ${hidden.length}`], hidden),
    await send(exec, WEBSOCKET, hidden),
    await send(exec, [...WEBSOCKET, ...many], hidden),
  ];
  for (const answer of answers) expect(answer).toMatch(/^HTTP\/1.1 40[01]/);
  expect(await region.server.call("/v1/namespaces")).toHaveLength(1);
});

test("a task cannot open a channel, whose requests would not count against the limit of its job", async () => {
  expect(await asTask("GET /v1/agent/channel")).toMatch(/^HTTP\/1.1 403[^]*does not offer the channel/);
});

test("the command line uses a socket whose path is longer than the kernel allows", async () => {
  expect(address.length).toBeGreaterThan(150);
  await until("the server knows that the task runs", async () =>
    (await asTask("GET /v1/allocations")).includes('"ClientStatus":"running"'),
  );
  const run = await drover(["alloc", "exec", "-token", token, allocId, "echo", "hello"], folder, address);
  expect(run).toEqual({ code: 0, out: "hello\n" });
  expect((await drover(["job", "status"], folder, `${address}-missing/api.sock`)).out).toMatch(
    /^Error querying jobs.*ENOENT/,
  );
});

test("a restarted agent serves the socket again", async () => {
  await region.client.kill();
  restarted = await AgentProcess.start(["-config", "client.hcl", "-data-dir", join(folder, "client")], folder);
  await until("the socket answers", async () => (await asTask("GET /v1/jobs")).includes('"ID":"caller"'));
});

test("the socket works while the task shuts down, and closes when the task has exited", async () => {
  await region.server.call("/v1/job/caller", undefined, "DELETE");
  await until("the task shuts down", () => existsSync(join(folder, "stopping")));
  expect(await asTask("GET /v1/jobs")).toContain("HTTP/1.1 200");
  rmSync(join(folder, "values"));
  await until("the socket is closed", async () => (await send("GET /v1/jobs")).includes("ECONNREFUSED"));
});
