import { EventEmitter, once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { afterEach, expect, test } from "vitest";
import { methods, REQUEST_BYTES_MAX } from "#core/rpc";
import { realTimers } from "#test/clients";
import type { ByteStream } from "./byte-stream.ts";
import { RpcServer } from "./rpc-server.ts";

const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const clean of cleanups.splice(0)) clean();
});

async function serve(nodeStream: (stream: ByteStream) => void, connectionsPerAddress = 0): Promise<number> {
  const ignore = (): void => undefined;
  const handlers = {
    nodeStream,
    nodeCall: ignore,
    disk: ignore,
    http: ignore,
    peer: (stream: ByteStream) => stream.refuse("served"),
  };
  const server = new RpcServer({ ...handlers, timers: realTimers, connectionsPerAddress });
  cleanups.push(() => server.close());
  const bound = await server.listen("127.0.0.1", 0);
  return bound.ok ? bound.value : 0;
}

function session(port: number, localAddress = "127.0.0.1"): ClientHttp2Session {
  const opened = connectHttp2(`http://127.0.0.1:${port}`, {
    maxSessionMemory: 1000,
    createConnection: () => connect({ port, host: "127.0.0.1", localAddress }),
  }).on("error", () => undefined);
  cleanups.push(() => opened.destroy());
  return opened;
}

/** Opens a call that does not end. */
function call(on: ClientHttp2Session, path: string = methods.nodeStream.path): ClientHttp2Stream {
  const opened = on.request(
    { ":method": "POST", ":path": path, "content-type": "application/grpc" },
    { endStream: false },
  );
  return opened.on("error", () => undefined).resume();
}

/** Returns the beginning of a message as gRPC sends it: the head, and the first `sent` of its `length` bytes. */
function message(length: number, sent = length, flag = 0): Buffer {
  const bytes = Buffer.alloc(5 + sent, "x");
  bytes.writeUInt8(flag, 0);
  bytes.writeUInt32BE(length, 1);
  return bytes;
}

function statusOf(stream: ClientHttp2Stream): Promise<string> {
  return new Promise((resolve) =>
    stream
      .on("trailers", (trailers) => resolve(decodeURIComponent(String(trailers["grpc-message"]))))
      .on("response", (headers) => headers["grpc-status"] !== undefined && resolve(String(headers["grpc-status"])))
      .on("close", () => resolve("closed")),
  );
}

test("one address cannot take the connections of all others (CVE-2020-7218)", async () => {
  const port = await serve(() => undefined, 2);
  const sockets: Socket[] = [];
  /** Connects, and returns true if the server sends data or false if it closes the connection. */
  const isTaken = (localAddress: string): Promise<boolean> =>
    new Promise((resolve) => {
      const socket = connect({ port, host: "127.0.0.1", localAddress });
      sockets.push(socket);
      socket
        .on("error", () => resolve(false))
        .on("close", () => resolve(false))
        .once("data", () => resolve(true));
    });
  expect([await isTaken("127.0.0.1"), await isTaken("127.0.0.1"), await isTaken("127.0.0.1")]).toEqual([
    true,
    true,
    false,
  ]);
  expect(await isTaken("127.0.0.2")).toBe(true);
  sockets[0]?.destroy();
  await expect.poll(() => isTaken("127.0.0.1")).toBe(true);
  for (const socket of sockets) socket.destroy();
});

test("one connection cannot fill the memory with unfinished messages, and others are still served", async () => {
  const port = await serve((stream) => stream.on("data", (bytes: Buffer) => stream.write(bytes)));
  const hostile = session(port);
  const streams = Array.from({ length: 40 }, () => call(hostile));
  const ends = streams.map(statusOf);
  for (const stream of streams) stream.write(message(REQUEST_BYTES_MAX, REQUEST_BYTES_MAX - 1));
  expect(await Promise.race(ends)).toBe("too many messages from this address are arriving at the same time");
  const honest = call(session(port));
  const answer = new Promise<Buffer>((resolve) => honest.once("data", resolve));
  honest.write(message(3));
  expect((await answer).toString("latin1")).toBe("\0\0\0\0\x03xxx");
});

test("other servers can still call when the memory budget for nodes is used up", async () => {
  const port = await serve((stream) => {
    for (let bytes = 2 ** 30; bytes >= 1; bytes /= 2) stream.memory.take(bytes);
    stream.write(Buffer.from("taken"));
  });
  const takeMemory = (): Promise<boolean> =>
    new Promise(
      (resolve) =>
        void call(session(port))
          .once("data", () => resolve(true))
          .once("close", () => resolve(false)),
    );
  await expect.poll(takeMemory, { interval: 1, timeout: 20_000 }).toBe(false);
  expect(await statusOf(call(session(port), methods.peer.path))).toBe("served");
});

test("an open stream still gets short messages through when others have used up the memory budget", async () => {
  let honest: ByteStream | undefined;
  const port = await serve((stream) => {
    honest ??= stream.on("data", (bytes: Buffer) => stream.write(bytes));
    if (stream === honest) return;
    for (let bytes = 2 ** 30; bytes >= 1; bytes /= 2) while (stream.memory.take(bytes));
    stream.write(Buffer.from("taken"));
  });
  const node = call(session(port));
  await once(node, "response");
  const takeMemory = (): Promise<boolean> => {
    const hostile = call(session(port));
    return Promise.race([once(hostile, "data").then(() => true), statusOf(hostile).then(() => false)]).catch(
      () => false,
    );
  };
  while (await takeMemory());
  node.write(message(300));
  expect(await Promise.race([once(node, "data"), statusOf(node)])).toEqual([message(300)]);
});

test("a new node can connect while two other addresses use up the memory budget", async () => {
  const port = await serve((stream) => {
    if (stream.remoteAddress !== "127.0.0.1")
      for (let bytes = 2 ** 30; bytes >= 1; bytes /= 2) while (stream.memory.take(bytes));
    stream.write(Buffer.from("served"));
  });
  const isServed = (address: string): Promise<boolean> =>
    new Promise(
      (resolve) =>
        void call(session(port, address))
          .once("data", () => resolve(true))
          .once("close", () => resolve(false)),
    );
  for (const address of ["127.0.0.2", "127.0.0.3"]) while (await isServed(address));
  expect(await isServed("127.0.0.1")).toBe(true);
});

test("messages arrive whole, no matter how they are split", async () => {
  const lengths: number[] = [];
  const port = await serve((stream) => stream.on("data", (bytes: Buffer) => lengths.push(bytes.length)));
  const stream = call(session(port));
  const bytes = Buffer.concat([0, 1, 20_000, 0, 5].map((length) => message(length)));
  for (const [from, to] of [
    [0, 3],
    [3, 12],
    [12, 9000],
    [9000, bytes.length - 1],
    [bytes.length - 1, bytes.length],
  ])
    await new Promise<void>((done) => stream.write(bytes.subarray(from, to), () => done()));
  await expect.poll(() => lengths).toEqual([0, 1, 20_000, 0, 5]);
});

test("a stream whose connection closes does not end as if the caller had sent everything", async () => {
  const server = new EventEmitter();
  const socket = connect(await serve((stream) => server.emit("stream", stream)), "127.0.0.1");
  const connection = connectHttp2("http://127.0.0.1", { createConnection: () => socket }).on("error", () => undefined);
  cleanups.push(() => connection.destroy());
  call(connection).write(message(5));
  const [stream] = (await once(server, "stream")) as [ByteStream];
  await once(stream, "data");
  socket.end();
  await once(stream, "close");
  expect(stream.readableEnded).toBe(false);
});

test("a message that is too large or compressed ends its stream with a reason", async () => {
  const port = await serve((stream) => stream.resume());
  const connection = session(port);
  const [large, compressed] = [call(connection), call(connection)];
  const ends = Promise.all([large, compressed].map(statusOf));
  large.write(message(REQUEST_BYTES_MAX + 1, 1));
  compressed.write(message(5, 5, 1));
  expect(await ends).toEqual([
    "a message has 1310721 bytes, and at most 1310720 are allowed",
    "compressed messages are not supported",
  ]);
  expect(await statusOf(call(connection, "/other"))).toBe("12");
});
