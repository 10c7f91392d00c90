import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, constants, type IncomingHttpHeaders } from "node:http2";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, credentials, type ServiceError, status } from "@grpc/grpc-js";
import fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { type Logger, orThrow, type Timers } from "#core/base";
import { Encoder } from "../encode.ts";
import { headerBlock } from "../grpc/header-blocks.ts";
import { encodeSet } from "../resource-set.ts";
import { typeUrls } from "../resources/common.ts";
import { AdsServer } from "./ads-server.ts";
import { bytesField, textField } from "./wire.ts";

const DELTA = "/envoy.service.discovery.v3.AggregatedDiscoveryService/DeltaAggregatedResources";
const asIs = (bytes: Buffer): Buffer => bytes;
/** No test has enough connections to depend on the timers of the admission queue. */
const timers: Timers = { after: () => ({ cancel: () => undefined }) };

/** Starts a server for the node `own`, which also knows the resources of the node `other`. */
async function world(padding = "") {
  const folder = mkdtempSync(join(tmpdir(), "ads-"));
  const socket = join(folder, "ads.sock");
  const logged: string[] = [];
  const logger: Logger = { log: (...line) => void logged.push(JSON.stringify(line)), child: () => logger };
  const changed = vi.fn<() => void>();
  const ads = new AdsServer({ logger, timers, onlyNode: "own", streamsMax: 2, changed });
  for (const node of ["own", "other"]) {
    const name = `cluster-of-${node}`;
    ads.set(node, orThrow(encodeSet([{ kind: "cluster", name, json: { name, altStatName: padding } }], new Encoder())));
  }
  orThrow(await ads.listen(socket));
  const client = new Client(`unix:${socket}`, credentials.createInsecure());
  const session = connect("http://ads", { createConnection: () => createConnection(socket) }).on("error", asIs);
  onTestFinished(() => {
    client.close();
    session.destroy();
    ads.close();
    rmSync(folder, { recursive: true });
  });
  const call = (first: Uint8Array, path = DELTA) => {
    const stream = client.makeBidiStreamRequest(path, asIs, asIs);
    const received: string[] = [];
    const failed = new Promise<ServiceError>((resolve) => stream.on("error", resolve));
    stream.on("data", (bytes: Buffer) => received.push(bytes.toString())).write(Buffer.from(first));
    return { stream, received, failed };
  };
  const raw = () => session.request({ ":method": "POST", ":path": DELTA }).on("error", asIs);
  return { ads, call, raw, socket, logged, changed };
}

function requestOf(node: string, ...more: Uint8Array[]): Buffer {
  return Buffer.concat([bytesField(1, textField(1, node)), textField(2, typeUrls.cluster), ...more]);
}

function headOf(bytes: number, flag = 0): Buffer {
  const head = Buffer.from([flag, 0, 0, 0, 0]);
  head.writeUInt32BE(bytes, 1);
  return head;
}

const framed = (message: Buffer): Buffer => Buffer.concat([headOf(message.length), message]);

function frameOf(type: number, flags: number, payload: Uint8Array, id = 1): Buffer {
  return Buffer.concat([Buffer.from([0, payload.length >> 8, payload.length, type, flags, 0, 0, 0, id]), payload]);
}

/** Sends frames on a new connection, and returns all that the server answers. */
async function answerTo(path: string, frames: readonly Buffer[]): Promise<string> {
  const socket = createConnection(path).end(
    Buffer.concat([Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), ...frames]),
  );
  return (await socket.toArray()).join("");
}

test("a client gets the resources of the socket's node, and nothing if it claims to be another node", async () => {
  const { call } = await world();
  const thief = call(requestOf("other"));
  thief.stream.write(requestOf("own"));
  expect(await thief.failed).toMatchObject({
    code: status.PERMISSION_DENIED,
    details: 'this socket belongs to node "own"',
  });
  expect(thief.received).toEqual([]);
  const own = call(requestOf("own", textField(99, "x".repeat(200_000))));
  await once(own.stream, "data");
  expect(own.received).toEqual([expect.stringContaining("cluster-of-own")]);
});

test("invalid requests, unknown methods and too many streams end only their own stream", async () => {
  const { ads, call } = await world();
  await once(call(requestOf("own")).stream, "data");
  expect((await call(requestOf("own"), "/other/Method").failed).code).toBe(status.UNIMPLEMENTED);
  const second = call(requestOf("own"));
  await once(second.stream, "data");
  expect((await call(requestOf("own")).failed).code).toBe(status.RESOURCE_EXHAUSTED);
  second.stream.write(Buffer.from([10, 100]));
  expect((await second.failed).code).toBe(status.INVALID_ARGUMENT);
  expect(ads.isConnected("own")).toBe(true);
});

test("messages may be empty, and may arrive byte by byte", async () => {
  const { ads, raw } = await world();
  const stream = raw().resume();
  const messages = [requestOf("own"), Buffer.alloc(0), requestOf("own", textField(6, "1"))];
  for (const byte of Buffer.concat(messages.map(framed)))
    await new Promise((resolve) => stream.write(Buffer.from([byte]), resolve));
  await vi.waitFor(() => expect(ads.acceptedVersion("own", "cluster", "cluster-of-own")).toBeDefined(), 10_000);
});

test.each([
  ["compressed", headOf(1, 1), status.UNIMPLEMENTED],
  ["too large", headOf(2 ** 30), status.RESOURCE_EXHAUSTED],
])("a message that is %s closes its stream, although the client keeps it open", async (_, head, code) => {
  const { ads, raw } = await world();
  const stream = raw();
  stream.write(framed(requestOf("own")));
  await once(stream, "data");
  stream.resume().write(head);
  const [trailers] = (await once(stream, "trailers")) as [IncomingHttpHeaders];
  expect(trailers["grpc-status"]).toBe(String(code));
  await vi.waitFor(() => expect(ads.isConnected("own")).toBe(false), 10_000);
});

test("a response that is larger than the client's window arrives completely", async () => {
  const { call } = await world("x".repeat(1_000_000));
  const { stream, received } = call(requestOf("own"));
  await once(stream, "data");
  expect(received[0]?.includes("x".repeat(1_000_000))).toBe(true);
});

test("a client that asks without reading is disconnected", async () => {
  const { raw } = await world("x".repeat(100_000));
  const stream = raw();
  stream.write(framed(requestOf("own")));
  const again = requestOf("own", textField(3, "cluster-of-own"));
  for (let nonce = 1; nonce < 100; nonce++)
    stream.write(Buffer.concat([requestOf("own", textField(6, nonce.toString(16))), again].map(framed)));
  await new Promise((resolve) => stream.session?.once("close", resolve));
});

test("pings are answered, and padded or continued frames are understood", async () => {
  const { socket } = await world();
  const options = { createConnection: () => createConnection(socket), paddingStrategy: constants.PADDING_STRATEGY_MAX };
  const session = connect("http://ads", { ...options, settings: { headerTableSize: 0 } }).on("error", asIs);
  onTestFinished(() => session.destroy());
  const stream = session.request({ ":method": "POST", ":path": DELTA, other: "~{}".repeat(500) }).on("error", asIs);
  stream.write(framed(requestOf("own")));
  expect(String(await once(stream, "data"))).toContain("cluster-of-own");
  expect(await new Promise((resolve) => session.ping(resolve))).toBeNull();

  const block = headerBlock({ ":path": DELTA });
  const frames = [
    frameOf(1, 0, block.subarray(0, 9)),
    frameOf(9, 4, block.subarray(9)),
    frameOf(0, 0, framed(requestOf("own"))),
  ];
  expect(await answerTo(socket, frames)).toContain("cluster-of-own");
});

test("random frames never disturb another connection", async () => {
  const { ads, call, socket } = await world();
  await once(call(requestOf("own")).stream, "data");
  const payload = fc.uint8Array({ maxLength: 12 });
  const frame = fc.tuple(fc.nat(10), fc.nat(63), payload, fc.nat(3)).map((parts) => frameOf(...parts));
  const opening = frameOf(1, 4, headerBlock({ ":path": DELTA }));
  for (const frames of fc.sample(fc.array(frame), { numRuns: 300, seed: 1 }))
    expect(await answerTo(socket, [opening, ...frames])).not.toContain("cluster-of");
  expect(ads.isConnected("own")).toBe(true);
});

test("closing the server ends its connections", async () => {
  const { ads, call } = await world();
  const { stream, failed } = call(requestOf("own"));
  await once(stream, "data");
  ads.close();
  await failed;
  await vi.waitFor(() => expect(ads.isConnected("own")).toBe(false), 10_000);
});

test("refusals reach the log and the status only shortened, and only a few reach the log", async () => {
  const { ads, call, logged } = await world();
  const refusal = requestOf("own", textField(6, "1"), bytesField(7, textField(2, "x".repeat(20_000))));
  const { stream, failed } = call(requestOf("own"));
  for (let count = 0; count < 50; count++) stream.write(refusal);
  const reason = await vi.waitUntil(() => ads.status("own").kinds?.cluster.refused.get("cluster-of-own"), 10_000);
  stream.write(Buffer.from([10, 100]));
  await failed;
  expect(reason.reason.length).toBeLessThan(3_000);
  expect(logged).toHaveLength(10);
  expect(logged.join("").length).toBeLessThan(30_000);
});

const namesFrom = (first: number, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `n${first + at}`);
const fieldsOf = (number: number, names: readonly string[]): Buffer =>
  Buffer.concat(names.map((name) => textField(number, name)));
const knownField = (name: string, version: string): Uint8Array =>
  bytesField(5, Buffer.concat([textField(1, name), textField(2, version)]));
const inParts = (number: number): Buffer[] =>
  [0, 1, 2, 3].map((part) => fieldsOf(number, namesFrom(part * 10_000, 10_000)));

test.each([
  ["subscribes to too many names at once", DELTA, [fieldsOf(3, namesFrom(0, 40_000))]],
  ["subscribes to too many names little by little", DELTA, inParts(3)],
  ["cancels too many names while a response is unanswered", DELTA, inParts(4)],
  ["asks for a very long name", DELTA, [textField(3, "x".repeat(20_000))]],
  ["claims a very long version", DELTA, [knownField("a", "x".repeat(20_000))]],
  ["sends a message far larger than its configuration", DELTA, [textField(99, "x".repeat(5_000_000))]],
  ["lists too many names", DELTA.replace("Delta", "Stream"), [fieldsOf(3, namesFrom(0, 40_000))]],
])("a client that %s loses its stream", async (_, path, parts) => {
  const { call } = await world();
  const node = bytesField(path === DELTA ? 1 : 2, textField(1, "own"));
  const { stream, failed } = call(path === DELTA ? requestOf("own") : node, path);
  for (const part of parts) stream.write(path === DELTA ? requestOf("own", part) : Buffer.from(part));
  // Without the limits, this malformed message would end the stream with another status.
  stream.write(Buffer.from([10, 100]));
  expect((await failed).code).toBe(status.RESOURCE_EXHAUSTED);
});

test("a client may name as many resources as it is served, and may replace names without end", async () => {
  const { ads, call } = await world();
  const names = namesFrom(0, 40_000);
  const cluster = new Map(
    names.map((name) => [name, { kind: "cluster", name, version: "1", bytes: new Uint8Array() } as const]),
  );
  ads.set("own", { ...orThrow(encodeSet([], new Encoder())), cluster });
  const known = Buffer.concat(names.map((name) => knownField(name, "1")));
  const { stream, failed } = call(requestOf("own", fieldsOf(3, names), known));
  for (const first of [40_000, 80_000, 120_000]) stream.write(requestOf("own", fieldsOf(4, namesFrom(first, 40_000))));
  stream.write(Buffer.from([10, 100]));
  expect((await failed).code).toBe(status.INVALID_ARGUMENT);
});

test("a burst of requests is spread over many turns of the event loop", async () => {
  const { raw, changed } = await world();
  let turn = 0;
  const count = (): void => void (ticker = setImmediate(() => (turn++, count())));
  let ticker = setImmediate(count);
  onTestFinished(() => clearImmediate(ticker));
  const turns = new Set<number>();
  changed.mockImplementation(() => void turns.add(turn));
  const stream = raw().resume();
  stream.write(Buffer.concat([...Array.from({ length: 400 }, () => framed(requestOf("own"))), framed(Buffer.of(11))]));
  await once(stream, "trailers");
  expect(turns.size).toBeGreaterThanOrEqual(100);
});

test("an exception while a request is handled ends only its connection", async () => {
  const { call, raw, changed, logged } = await world();
  changed.mockImplementationOnce(() => expect.unreachable("a defect"));
  const stream = raw().resume();
  stream.write(framed(requestOf("own")));
  await new Promise((resolve) => stream.once("close", resolve));
  expect(logged).toEqual([expect.stringContaining("a defect")]);
  await once(call(requestOf("own")).stream, "data");
});
