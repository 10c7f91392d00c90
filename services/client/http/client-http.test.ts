import { once } from "node:events";
import { createServer, get } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { orThrow } from "#core/base";
import { ClientHttp } from "./client-http.ts";

/** Answers with the names of the headers that reached it. */
const server = createServer((received, response) => response.end(JSON.stringify(Object.keys(received.headers))));
let agent: ClientHttp;
let port: number;

function createAgent(): ClientHttp {
  return new ClientHttp({
    aclEnabled: false,
    region: "global",
    self: () => "{}",
    diagnose: () => Promise.reject(new Error("these tests do not ask about the agent")),
    metrics: async () => ({ status: 200, contentType: "application/json", body: "{}" }),
    health: () => ({ ok: true, message: "ok" }),
    uiEnabled: false,
    readUiFile: () => Promise.reject(new Error("these tests do not open the web UI")),
    nodeId: () => undefined,
    servers: () => [],
    setServers: () => undefined,
    toServer: () => connect((server.address() as AddressInfo).port, "127.0.0.1"),
    responseHeaders: {},
    hostNames: { own: [], allowed: [] },
    connectionsPerAddress: 0,
  });
}

beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  agent = createAgent();
  const listening = await agent.listen("127.0.0.1", 0);
  port = listening.ok ? listening.value : 0;
});

afterAll(async () => {
  await agent.close();
  server.close();
});

/**
 * Returns the names of the headers that the server gets. This uses a socket, because Node's own client refuses to send some
 * headers.
 */
function forwardedNames(...headers: string[]): Promise<string[]> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1", () =>
      socket.write(["GET /v1/jobs HTTP/1.1", "Host: localhost", "Connection: close", ...headers, "\r\n"].join("\r\n")),
    );
    let text = "";
    socket.on("data", (chunk: Buffer) => (text += chunk.toString()));
    socket.on("error", reject).on("end", () => resolve(JSON.parse(/\[.*\]/.exec(text)?.[0] ?? "[]") as string[]));
  });
}

describe("a request that an agent forwards to a server", () => {
  it("keeps its headers", async () => {
    expect(await forwardedNames("X-Nomad-Token: abc")).toContain("x-nomad-token");
  });

  it("keeps the headers that follow a thousand others", async () => {
    expect(await forwardedNames(...Array<string>(1100).fill("A: 1"), "Last: 1")).toContain("last");
  });

  it("loses the headers that concern only one connection, because some of them would crash the agent", async () => {
    const names = await forwardedNames("Trailer: x", "TE: trailers", "Keep-Alive: timeout=5", "Upgrade: h2c");
    expect(names.toSorted()).toEqual(["connection", "host"]);
  });
});

it.each(["channel", "%63hannel?a=b"])("refuses the WebSocket /v1/agent/%s if the web UI is off", async (name) => {
  const headers = { Connection: "Upgrade", Upgrade: "websocket" };
  const [answer] = await once(get(`http://127.0.0.1:${port}/v1/agent/${name}`, { headers }), "response");
  expect(answer).toMatchObject({ statusCode: 404 });
});

it("names bind_addr if the machine does not have the address", async () => {
  const listening = await createAgent().listen("192.0.2.1", 0);
  expect(listening).toMatchObject({ failure: { hint: expect.stringContaining("bind_addr") as string } });
});

// Only Linux has more than one loopback address by default.
it.runIf(process.platform === "linux")("answers a new address while others hold all that they can", async () => {
  const crowded = createAgent();
  onTestFinished(() => crowded.close());
  const port = orThrow(await crowded.listen("127.0.0.1", 0));
  const isAnswered = (localAddress: string): Promise<boolean> =>
    new Promise((resolve) => {
      const socket = connect({ host: "127.0.0.1", port, localAddress }).on("error", () => undefined);
      socket.on("data", () => resolve(true)).on("close", () => resolve(false));
      socket.write("GET /v1/agent/health HTTP/1.1\r\nHost: localhost\r\n\r\n");
    });
  let held = 0;
  while (await isAnswered(`127.0.0.${2 + (held % 6)}`)) held++;
  expect([held, await isAnswered("127.0.0.1")]).toEqual([1024, true]);
});

it("reads the floods of one address in separate turns, and still answers its other connections", async () => {
  const request = "GET /v1/agent/health HTTP/1.1\r\nHost: localhost\r\n\r\n";
  const open = () => connect(port, "127.0.0.1").on("error", () => undefined);
  const ask = (socket: Socket) => new Promise((resolve) => socket.once("data", resolve).write(request));
  const [innocent, floods] = [open(), Array.from({ length: 50 }, open)];
  await Promise.all([innocent, ...floods].map(ask));
  for (const socket of floods) socket.write(request.repeat(100));
  const answered = ask(innocent);
  let turns = 0;
  for (; floods.some((socket) => !socket.destroyed); turns++) await new Promise(setImmediate);
  expect(turns).toBeGreaterThan(25);
  expect(String(await answered)).toContain("200 OK");
});
