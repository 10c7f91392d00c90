import { once } from "node:events";
import { connect, constants, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { realTimers } from "#test/clients";
import { ByteStream } from "./byte-stream.ts";

test("a stream that is destroyed while Node.js reads its last frame is cancelled only afterwards", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => {
    session.destroy();
    server.close();
  });
  const sent = session.request({ ":method": "POST" }).on("error", () => undefined);
  const [call] = (await once(server, "stream")) as [ServerHttp2Stream];
  const memory = { take: () => true, release: () => undefined };
  const stream = ByteStream.accept(call, { remoteAddress: "", memory, timers: realTimers }) as ByteStream;
  sent.resume().end();
  await once(stream.resume(), "end");
  stream.destroy();
  expect(call.closed).toBe(false);
  await once(sent, "close");
  expect(sent.rstCode).toBe(constants.NGHTTP2_CANCEL);
});
