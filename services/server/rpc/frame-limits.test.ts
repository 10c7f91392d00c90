import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { methods } from "#core/rpc";
import { MemoryLogger, realTimers } from "#test/clients";
import { Backlog } from "./backlog.ts";
import type { ByteStream } from "./byte-stream.ts";
import { framed } from "./message-reader.ts";
import { RpcServer } from "./rpc-server.ts";

const [DATA, HEADERS, SETTINGS] = [0, 1, 4];
const END_HEADERS = 4;

function frame(type: number, flags: number, streamId: number, payload: Uint8Array = Buffer.alloc(0)): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head.set([type, flags], 3);
  head.writeUInt32BE(streamId, 5);
  return Buffer.concat([head, payload]);
}

/** Opens a connection's stream with this index. The numbers are those of HPACK for POST, http, the host and the path. */
function opening(index: number): Buffer {
  const { path } = methods.nodeStream;
  const fields = Buffer.concat([Buffer.from([0x83, 0x86, 1, 1, 120, 4, path.length]), Buffer.from(path)]);
  return frame(HEADERS, END_HEADERS, 2 * index + 1, fields);
}

function openings(count: number, firstIndex = 0): Buffer {
  return Buffer.concat(Array.from({ length: count }, (_, at) => opening(firstIndex + at)));
}

function byteByByte(bytes: Buffer): Buffer {
  return Buffer.concat([...bytes].map((byte) => frame(DATA, 0, 1, Buffer.of(byte))));
}

/** Starts a server. What a test writes to its sockets without waiting reaches the server in one turn of the event loop. */
async function started() {
  const streams: ByteStream[] = [];
  const logger = new MemoryLogger();
  const accept = (stream: ByteStream): void => void streams.push(stream);
  const handlers = { nodeStream: accept, nodeCall: accept, disk: accept, http: accept, peer: accept };
  const server = new RpcServer({ ...handlers, timers: realTimers, logger, connectionsPerAddress: 0 });
  const port = orThrow(await server.listen("127.0.0.1", 0));
  onTestFinished(() => server.close());
  const streamsReach = async (count: number): Promise<void> => {
    while (streams.length < count) await nextTurn();
  };
  /** Returns connections that have one stream each. */
  const open = async (count: number, localAddress = "127.0.0.1"): Promise<Socket[]> => {
    const sockets: Socket[] = [];
    while (sockets.length < count) {
      const socket = connect({ port, host: "127.0.0.1", localAddress, noDelay: true }).on("error", () => undefined);
      socket.resume().write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
      socket.write(Buffer.concat([frame(SETTINGS, 0, 0), opening(0)]));
      await streamsReach(streams.length + 1);
      sockets.push(socket);
    }
    return sockets;
  };
  return { streams, logger, open, streamsReach };
}

function firstClose(sockets: readonly Socket[]): Promise<unknown> {
  return new Promise((resolve) => sockets.forEach((socket) => socket.once("close", resolve)));
}

test("a flood of new streams ends its connections, but not those of another address", async () => {
  const { streams, logger, open } = await started();
  const flooding = await open(12, "127.0.0.2");
  const [other] = await open(1);
  for (const socket of [...flooding, other]) socket?.write(openings(500, 1));
  await firstClose(flooding);
  expect(streams.length).toBeLessThan(4000);
  expect(streams.filter((stream) => stream.remoteAddress === "127.0.0.1" && !stream.destroyed)).toHaveLength(501);
  expect(JSON.stringify(logger.lines).match(/connections from 127.0.0.2/g)).toHaveLength(1);
});

test("a flood of tiny frames ends its connections, while a node at the same address is heard", async () => {
  const { streams, open } = await started();
  const flooding = await open(40);
  const [node] = await open(1);
  const heard = once(streams.at(-1) as ByteStream, "data");
  const flood = byteByByte(Buffer.alloc(4000));
  for (const socket of flooding) socket.write(flood);
  node?.write(frame(DATA, 0, 1, framed([Buffer.from("heartbeat")])));
  await firstClose(flooding);
  expect(String(await heard)).toBe("heartbeat");
  expect(streams.at(-1)?.destroyed).toBe(false);
});

test("another server may open any number of streams at once", async () => {
  const { streams, open, streamsReach } = await started();
  const sockets = await open(8);
  for (const stream of streams) stream.trustConnection();
  for (const socket of sockets) socket.write(openings(500, 1));
  await streamsReach(8 * 501);
  expect(streams.filter(({ destroyed }) => destroyed)).toEqual([]);
});

test("tiny frames that wait are joined, and are read in order", async () => {
  const { streams, open, streamsReach } = await started();
  const [socket] = await open(1);
  const message = Buffer.from(Array.from({ length: 5000 }, (_, at) => at % 251));
  socket?.write(Buffer.concat([byteByByte(framed([message])), opening(1)]));
  await streamsReach(2);
  expect(await once(streams[0] as ByteStream, "data")).toEqual([message]);
});

test("a backlog of tiny pieces takes little more memory than its bytes", () => {
  let heldBytes = 0;
  const backlog = new Backlog({ take: (bytes) => (heldBytes += bytes) > 0, release: (bytes) => (heldBytes -= bytes) });
  for (let count = 0; count < 40_000; count++) {
    backlog.add(Buffer.of(1));
    backlog.keep();
  }
  expect(heldBytes).toBeGreaterThan(20_000);
  expect(heldBytes).toBeLessThan(40_000);
  backlog.clear();
  expect(heldBytes).toBe(0);
});
