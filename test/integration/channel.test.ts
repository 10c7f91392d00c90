import { once } from "node:events";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { CHANNEL_REQUESTS_MAX, type ChannelMessage } from "#core/api";
import { GovernedServer, scriptJob, until } from "#test/support";

const server = new GovernedServer();
beforeAll(() => server.start("limits { http_max_conns_per_client = 200 }"));
afterAll(() => server.remove());

const url = ({ agent } = server): string => `${agent.address.replace("http", "ws")}/v1/agent/channel`;

async function connect() {
  const socket = new WebSocket(url());
  const [heads, parts, ended] = [new Map<number, ChannelMessage>(), [] as Buffer[], new Set<number>()];
  socket.on("message", (bytes: Buffer, isBinary) => {
    if (isBinary) return void parts.push(bytes);
    const message = JSON.parse(bytes.toString()) as ChannelMessage;
    if (message.end) ended.add(message.id!);
    else heads.set(message.id!, message);
  });
  await once(socket, "open");
  const send = (id: number, path: string, token = server.secret, method = "GET"): void =>
    socket.send(JSON.stringify({ id, method, path, token }));
  const answer = async (id: number): Promise<string> => {
    await until(`answer ${id}`, () => ended.has(id), 30_000, 5);
    const { status, headers } = heads.get(id)!;
    const body = Buffer.concat(parts.filter((part) => part.readUInt32BE() === id).map((part) => part.subarray(4)));
    return `${status} ${(headers?.["content-encoding"] ? gunzipSync(body) : body).toString()}`;
  };
  return { socket, send, answer };
}

test("each request on a channel is checked with its own token, and a waiting one delays no other", async () => {
  const { socket, send, answer } = await connect();
  send(1, "/v1/jobs?index=2");
  send(2, "/v1/jobs", "");
  expect(await answer(2)).toBe("403 Permission denied");
  await server.put("/v1/jobs", scriptJob("web", "true"));
  expect(await answer(1)).toMatch(/^200 \[\{"ID":"web"/);
  socket.close();
});

test("a channel refuses requests that change something, also those that use GET", async () => {
  const { socket, send, answer } = await connect();
  send(1, "/v1/job/web", server.secret, "DELETE");
  send(2, "/v1/client/gc");
  send(3, "/v1/agent/channel");
  for (const id of [1, 2, 3]) expect(await answer(id)).toBe("400 a channel carries only requests that change nothing");
  socket.close();
});

test("a channel limits its open requests, and cancelling one makes room", async () => {
  const { socket, send, answer } = await connect();
  for (let id = 0; id <= CHANNEL_REQUESTS_MAX; id++) send(id, "/v1/jobs?index=1000000");
  expect(await answer(CHANNEL_REQUESTS_MAX)).toMatch(/^429 /);
  socket.send(JSON.stringify({ id: 0 }));
  send(100, "/v1/regions");
  expect(await answer(100)).toBe('200 ["global"]');
  socket.close();
});

test.each([
  "[]",
  "null",
  "{",
  '{"id":1,"method":"GET","path":"/v1/jobs HTTP/1.1\\r\\nA: b","token":""}',
  '{"id":1,"method":"GET","path":"/v1/jobs","token":"a\\nb"}',
])("the message %s closes the channel", async (message) => {
  const { socket } = await connect();
  socket.send(message);
  expect((await once(socket, "close"))[0]).toBe(1008);
});

test("costly messages on many channels do not keep other requests waiting", async () => {
  const channels = await Promise.all(Array.from({ length: 100 }, connect));
  const costly = JSON.stringify({ id: 1, long: 2 ** 60, padding: Array.from({ length: 40_000 }, () => ({})) });
  // The server finds all messages at once when it continues.
  process.kill(server.agent.pid, "SIGSTOP");
  for (const { socket } of channels) socket.send(costly);
  for (const { socket } of channels) socket.ping();
  process.kill(server.agent.pid, "SIGCONT");
  let handled = 0;
  for (const { socket } of channels) socket.once("pong", () => handled++);
  const countsSeen = new Set<number>();
  while (handled < channels.length) await server.send("GET", "/v1/regions").then(() => countsSeen.add(handled));
  expect(countsSeen.size).toBeGreaterThan(3);
  for (const { socket } of channels) socket.close();
});

test("a page of another site cannot open a channel", async () => {
  const [error] = (await once(new WebSocket(url(), { origin: "https://evil.example" }), "error")) as [Error];
  expect(error.message).toContain("403");
});

test("a server whose web UI is off offers neither its pages nor the channel", async () => {
  const bare = new GovernedServer();
  onTestFinished(() => bare.remove());
  await bare.start("ui { enabled = false }");
  expect((await bare.send("GET", "/ui/")).status).toBe(404);
  const [error] = (await once(new WebSocket(url(bare)), "error")) as [Error];
  expect(error.message).toContain("404");
});

test("the summary of what needs attention shows a caller only its own namespaces and its own token", async () => {
  await server.put("/v1/namespace", { Name: "team" });
  await server.put("/v1/jobs?namespace=team", scriptJob("own", "true"));
  await server.tokenWith("team", 'namespace "team" { policy = "read" }');
  const create = async (Name: string) =>
    JSON.parse(
      await server.put("/v1/acl/token", { Name, Type: "client", Policies: ["team"], ExpirationTTL: "10m" }),
    ) as { SecretID: string };
  const [{ SecretID }] = [await create("mine"), await create("theirs")];
  const read = async (secret: string): Promise<unknown> =>
    JSON.parse((await server.send("GET", "/v1/attention", undefined, secret)).text);
  expect(await read(SecretID)).toMatchObject({ Jobs: [{ ID: "own" }], NodeTotals: null, Secrets: [{ Name: "mine" }] });
  expect(await read(server.secret)).toMatchObject({
    JobTotals: { Troubled: 2 },
    Secrets: [{ Name: "mine" }, { Name: "theirs" }],
  });
  expect(await read("")).toMatchObject({ Jobs: [], Secrets: [] });
});

test("/ui redirects to /ui/ and keeps the query", async () => {
  const { status, headers } = await fetch(`${server.agent.address}/ui?region=eu`, { redirect: "manual" });
  expect([status, headers.get("location")]).toEqual([307, "/ui/?region=eu"]);
});
