import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { killStrays, SplitRegion, until } from "#test/support";

/** The default of `limits.http_max_conns_per_client`. */
const CONNECTIONS = 200;
const folder = mkdtempSync(join(tmpdir(), "drover-crowded-"));
const sockets: Socket[] = [];
let region: SplitRegion;

beforeAll(async () => {
  region = await SplitRegion.start(folder, "");
});
afterAll(async () => {
  for (const socket of sockets) socket.destroy();
  await region.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true });
});

/** Sends the beginning of a request from an address that no agent has. */
function send(address: string, localAddress: string, text: string): Socket {
  const { hostname: host, port } = new URL(address);
  const socket = connect({ host, port: Number(port), localAddress }).on("error", () => undefined);
  sockets.push(socket);
  socket.write(text);
  return socket;
}

async function ask(address: string, method: string, path: string, body = "", from = "127.0.0.3"): Promise<string> {
  const head = `${method} ${path} HTTP/1.0\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n`;
  return (await send(address, from, head + body).toArray()).join("");
}

test("a stranger who crowds the API of a client cannot lock out other callers, tasks or templates", async () => {
  const { server, client } = region;
  await ask(server.address, "PUT", "/v1/var/nomad/jobs", JSON.stringify({ Items: { word: "hello" } }));
  const unfinished = "PUT /v1/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99\r\n\r\n{";
  const crowd = Array.from({ length: CONNECTIONS }, () => send(client.address, "127.0.0.2", unfinished));
  await Promise.all(crowd.map((socket) => once(socket, "connect")));
  await until("the stranger has reached the limit", async () =>
    (await ask(client.address, "GET", "/v1/jobs", "", "127.0.0.2")).startsWith("HTTP/1.1 429"),
  );
  expect(await ask(client.address, "GET", "/v1/jobs")).toMatch(/^HTTP\/1.1 200/);
  const template = { DestPath: "local/word", EmbeddedTmpl: '{{ with nomadVar "nomad/jobs" }}{{ .word }}{{ end }}' };
  const script = 'curl -sf --unix-socket secrets/api.sock -H "X-Nomad-Token: $NOMAD_TOKEN" http://localhost/v1/jobs';
  const [Config, Identity] = [{ command: "sh", args: ["-c", script] }, { Env: true }];
  const task = { Name: "main", Driver: "raw_exec", Config, Identity, Templates: [template] };
  const job = { ID: "greeter", Type: "batch", TaskGroups: [{ Name: "main", Tasks: [task] }] };
  await ask(server.address, "PUT", "/v1/jobs", JSON.stringify({ Job: job }));
  await expect
    .poll(() => ask(server.address, "GET", "/v1/job/greeter/allocations"), { timeout: 15_000 })
    .toContain('"ClientStatus":"complete"');
});
