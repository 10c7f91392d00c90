import { EventEmitter, once } from "node:events";
import { type ClientHttp2Stream, connect } from "node:http2";
import type { Duplex } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { orThrow, Prng } from "#core/base";
import { CallUp, COMMAND_INPUTS_MAX, CommandInput, methods, NodeUp } from "#core/rpc";
import { empty } from "#core/schema";
import { encodeBinary } from "#core/wire";
import { MemoryLogger, realTimers } from "#test/clients";
import type { ByteStream } from "./byte-stream.ts";
import { HttpTunnel } from "./http-tunnel.ts";
import { framed } from "./message-reader.ts";
import { NodeCalls } from "./node-calls.ts";
import { NodeStreams } from "./node-streams.ts";
import { RpcServer } from "./rpc-server.ts";

/** Returns a function that opens a call and resolves with its two ends. With a window of 0, the caller reads nothing. */
async function connection(initialWindowSize = 65_535) {
  const events = new EventEmitter();
  const accept = (stream: ByteStream): void => void events.emit("stream", stream);
  const handlers = { nodeStream: accept, nodeCall: accept, disk: accept, http: accept, peer: accept };
  const server = new RpcServer({ ...handlers, timers: realTimers, connectionsPerAddress: 0 });
  const port = orThrow(await server.listen("127.0.0.1", 0));
  const session = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize }, maxSessionMemory: 1000 });
  session.on("error", () => undefined);
  onTestFinished(() => server.close());
  return async (): Promise<[ClientHttp2Stream, ByteStream]> => {
    const call = session.request({ ":method": "POST", ":path": methods.nodeStream.path }).on("error", () => undefined);
    return [call, (await once(events, "stream"))[0] as ByteStream];
  };
}

function nodeStreams(): NodeStreams {
  const ports = { nodes: {} as never, identities: {} as never, logger: new MemoryLogger() };
  return new NodeStreams({ ...ports, region: "global", timers: realTimers, random: new Prng(1) });
}

function requests(count: number, up: Partial<NodeUp>): Buffer {
  return framed(Array<Uint8Array>(count).fill(encodeBinary(NodeUp, empty(NodeUp, up))));
}

async function passTurns(): Promise<void> {
  for (let turn = 0; turn < 50; turn++) await nextTurn();
}

test("a refusal does not repeat a long request", async () => {
  const [call, stream] = await (await connection())();
  nodeStreams().accept(stream);
  call.write(requests(1, { region: "\x01".repeat(100_000) }));
  const [answer] = (await once(call, "data")) as [Buffer];
  expect(answer.readUInt32BE(1)).toBeLessThan(2000);
});

test("the requests of a caller wait while it does not read the answers", async () => {
  const [call, stream] = await (await connection(0))();
  nodeStreams().accept(stream);
  call.end(requests(1000, {}));
  await passTurns();
  expect(stream.writableLength).toBeLessThan(50);
  call.resume().session?.settings({ initialWindowSize: 65_535 });
  expect((await once(call, "trailers"))[0]).toMatchObject({ "grpc-status": "0" });
});

test("requests that wait are limited for all streams of a connection together", async () => {
  const open = await connection();
  const calls: ClientHttp2Stream[] = [];
  while (calls.length < 600) {
    const [call, stream] = await open();
    stream.once("data", () => stream.pause());
    calls.push(call.resume());
  }
  const bytes = requests(100, { region: "x".repeat(1000) });
  for (const call of calls) call.write(bytes);
  const [trailers] = await Promise.race(calls.map((call) => once(call, "trailers")));
  expect(trailers).toMatchObject({ "grpc-message": expect.stringMatching(/^too%20many/) });
}, 5000);

test("a tunnel reports a large answer as written only when the caller has taken it", async () => {
  const [call, stream] = await (await connection())();
  const socket = await new Promise<Duplex>((resolve) => new HttpTunnel(resolve).accept(stream));
  await nextTurn();
  socket.write(Buffer.alloc(1_000_000));
  await passTurns();
  expect(socket.writableLength).toBe(1_000_000);
  call.resume();
  await once(socket, "drain");
});

test("a flood of messages is spread over many turns of the event loop, and none is lost", async () => {
  const [call, stream] = await (await connection())();
  let [count, most] = [0, 0];
  stream.on("data", () => count++);
  call.end(Buffer.alloc(5 * 30_000));
  while (!stream.readableEnded) {
    const before = count;
    await nextTurn();
    most = Math.max(most, count - before);
  }
  expect(count).toBe(30_000);
  expect(most).toBeLessThanOrEqual(2048);
});

function callUp(up: Partial<CallUp>): Buffer {
  return framed([encodeBinary(CallUp, empty(CallUp, up))]);
}

/** Makes a call the answer to a request of the server. */
async function answerOn([call, stream]: [ClientHttp2Stream, ByteStream]) {
  const calls = new NodeCalls({ random: new Prng(1), timers: realTimers });
  const { signal } = new AbortController();
  calls.accept(stream);
  const asked = calls.ask(({ requestId }) => call.write(callUp({ requestId })), {}, { signal, ended: signal });
  return { ...orThrow(await asked), call, stream };
}

async function countOf(frames: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  for await (const _ of frames) count++;
  return count;
}

test("all answers that a node may give at once can wait for slow readers", async () => {
  const open = await connection();
  const answers = [];
  while (answers.length < 320) answers.push(await answerOn(await open()));
  const frame = callUp({ frame: { file: "", offset: 0, fileEvent: "", data: new Uint8Array(40_000) } });
  await Promise.all(answers.map(({ call }) => once(call.end(Buffer.concat([frame, frame])), "finish")));
  await passTurns();
  for (const { frames } of answers) expect(await countOf(frames)).toBe(2);
});

test("an answer that the server cuts off does not look complete", async () => {
  const { call, frames } = await answerOn(await (await connection())());
  call.write(Buffer.from([0, 255, 255, 255, 255]));
  await expect(countOf(frames)).rejects.toThrow("cut off");
});

test("the input of a command does not pile up for a node that does not read it", async () => {
  const { send, stream } = await answerOn(await (await connection(0))());
  const isCutOff = Array.from({ length: 100 }, () => {
    send?.(empty(CommandInput));
    return stream.destroyed;
  });
  expect(isCutOff.indexOf(true)).toBeGreaterThan(COMMAND_INPUTS_MAX);
});
