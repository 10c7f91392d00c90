import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { HttpTransport } from "./http-transport.ts";

const sockets = new Set<Socket>();
/** This server accepts connections and never answers, like an agent whose process is suspended. */
const server: Server = createServer((socket) => void sockets.add(socket.on("error", () => undefined)));
let transport: HttpTransport;

beforeAll(async () => {
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  transport = new HttpTransport({ address, token: "", patience: { silenceMs: 40, blockingMs: 80 } });
});

afterAll(() => {
  transport.close();
  for (const socket of sockets) socket.destroy();
  server.close();
});

test.each(["/v1/jobs", "/v1/jobs?index=7"])("a request for %s gives up when the agent stays silent", async (path) => {
  const answer = await transport.send({ method: "GET", path });
  expect(answer).toMatchObject({
    ok: false,
    failure: {
      code: "unavailable",
      message: expect.stringContaining("accepted the connection, but has not answered") as string,
      hint: expect.stringContaining("-address") as string,
    },
  });
});

test("a write that gets no answer warns that it may still take effect", async () => {
  const answer = await transport.send({ method: "PUT", path: "/v1/job/mail/dispatch" });
  expect(answer).toMatchObject({ failure: { hint: expect.stringContaining("may still take effect") as string } });
});

const HALF_AN_ANSWER = "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf";

test.each([
  ["PUT", "", /socket hang up.*may still take effect.*uses TLS/],
  ["PUT", HALF_AN_ANSWER, /the answer broke off.*may still take effect/],
  ["GET", HALF_AN_ANSWER, /the answer broke off.*has stopped or lost its connection/],
] as const)(
  "a %s request to an agent that dies after sending %j says what is uncertain",
  async (method, sent, said) => {
    const dying = createServer((socket) => socket.once("data", () => socket.end(sent))).listen(0, "127.0.0.1");
    onTestFinished(() => void dying.close());
    await once(dying, "listening");
    const address = `http://127.0.0.1:${(dying.address() as AddressInfo).port}`;
    const answer = await new HttpTransport({ address, token: "" }).send({ method, path: "/v1/job/mail/dispatch" });
    expect(answer.ok ? "" : `${answer.failure.message} ${answer.failure.hint}`).toMatch(said);
  },
);

test("a request that follows a log waits until it is aborted", async () => {
  const controller = new AbortController();
  const path = "/v1/client/fs/logs/x?follow=true";
  const followed = transport
    .stream(path, controller.signal, () => undefined)
    .then(({ ok }) => (ok ? "ended" : "failed"));
  const other = transport.send({ method: "GET", path: "/v1/jobs?index=7" }).then(() => "other");
  expect(await Promise.race([followed, other])).toBe("other");
  controller.abort();
  expect(await followed).toBe("ended");
});

test("calling an agent without TLS over https gives a hint to use http", async () => {
  const plain = createHttpServer();
  plain.listen(0, "127.0.0.1");
  await once(plain, "listening");
  const address = `https://127.0.0.1:${(plain.address() as AddressInfo).port}`;
  const answer = await new HttpTransport({ address, token: "" }).send({ method: "GET", path: "/v1/jobs" });
  plain.close();
  expect(answer).toMatchObject({
    failure: { hint: `the agent does not use TLS: try ${address.replace("https", "http")}` },
  });
});

test.each(["secret\r", "“secret”"])("the token %j is refused before it is sent", async (token) => {
  const sender = new HttpTransport({ address: "http://127.0.0.1:1", token });
  for (const answer of [await sender.send({ method: "GET", path: "/" }), await sender.openSocket("/")])
    expect(answer).toMatchObject({ failure: { hint: expect.stringContaining("Secret ID") as string } });
});

test("calling the RPC port gives a hint to use the HTTP port", async () => {
  const rpc = createHttp2Server().listen(0, "127.0.0.1");
  await once(rpc, "listening");
  const address = `http://127.0.0.1:${(rpc.address() as AddressInfo).port}`;
  const answer = await new HttpTransport({ address, token: "" }).send({ method: "GET", path: "/v1/jobs" });
  rpc.close();
  expect(answer).toMatchObject({ failure: { hint: expect.stringContaining("may be the RPC port") as string } });
});

test("a request gives up on an answer that is too long, without waiting for its end", async () => {
  const talker = createHttpServer((_request, response) => response.write("12345")).listen(0, "127.0.0.1");
  await once(talker, "listening");
  const address = `http://127.0.0.1:${(talker.address() as AddressInfo).port}`;
  const answer = await new HttpTransport({ address, token: "", answerBytesMax: 4 }).send({ method: "GET", path: "/" });
  talker.close();
  expect(answer).toMatchObject({ failure: { message: "the answer to / is longer than 4 bytes" } });
});

test("a stream can be aborted while its last piece is handled", async () => {
  const agent = createHttpServer((_, response) => response.end("all")).listen(0, "127.0.0.1");
  onTestFinished(() => void agent.close());
  await once(agent, "listening");
  const closed = new Promise((resolve) => agent.once("connection", (socket) => socket.once("close", resolve)));
  const address = `http://127.0.0.1:${(agent.address() as AddressInfo).port}`;
  const stop = new AbortController();
  const answer = await new HttpTransport({ address, token: "" }).stream("/", stop.signal, () => stop.abort());
  await closed;
  expect(answer.ok).toBe(true);
});
