import { once } from "node:events";
import { createServer, IncomingMessage, type Server } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { Duplex } from "node:stream";
import { describe, expect, onTestFinished, test } from "vitest";
import { refusingFloods } from "#core/api";
import type { ByteStream } from "./byte-stream.ts";
import { HttpTunnel } from "./http-tunnel.ts";

function sendDirectly(server: Server, text: string): void {
  const caller = connect((server.address() as AddressInfo).port, "127.0.0.1").on("error", () => undefined);
  caller.resume().end(text);
}

function sendThroughTunnel(server: Server, text: string): void {
  const stream = new Duplex({ objectMode: true, read: () => undefined, write: (_bytes, _encoding, done) => done() });
  const tunnel = new HttpTunnel((socket) => server.emit("connection", socket));
  tunnel.accept(Object.assign(stream, { remoteAddress: "127.0.0.1" }) as ByteStream);
  stream.push(Buffer.from(text));
  stream.push(null);
}

/** Returns how many requests and pieces of bodies the server has parsed by the time the connection closes. */
async function countParsed(send: typeof sendDirectly, text: string): Promise<number> {
  let count = 0;
  class Counted extends IncomingMessage {
    override push(piece: unknown): boolean {
      count++;
      return super.push(piece);
    }
  }
  const options = { IncomingMessage: refusingFloods(Counted, setImmediate) };
  const server = createServer(options, (request) => request.resume()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const closed = new Promise((resolve) => server.once("connection", (socket: Socket) => socket.on("close", resolve)));
  send(server, text);
  await closed;
  return count;
}

describe.each([
  ["a socket", sendDirectly],
  ["a tunnel", sendThroughTunnel],
])("a flood through %s", (_name, send) => {
  test.each(["", "Host: a\r\n", "Host: a\r\nExpect: x\r\n"])("of requests with %j is not parsed", async (headers) => {
    expect(await countParsed(send, `GET / HTTP/1.1\r\n${headers}\r\n`.repeat(4000))).toBe(33);
  });

  test("of tiny chunks is not kept beyond the limit", async () => {
    const head = "PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n";
    expect(await countParsed(send, head + "1\r\nx\r\n".repeat(200_000))).toBeLessThan(2100);
  });
});
