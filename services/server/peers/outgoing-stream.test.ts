import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import { finished } from "node:stream/promises";
import { expect, onTestFinished, test } from "vitest";
import { ByteStream } from "#server/rpc";
import { ManualTime } from "#test/clients";
import { Connections } from "./connections.ts";

/** Returns both ends of a call between two servers. */
async function openCall(): Promise<{ caller: Duplex; callee: Duplex }> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const timers = new ManualTime();
  const connections = new Connections(timers, (tcp) => tcp);
  onTestFinished(() => {
    connections.close();
    server.close();
  });
  const caller = connections.openStream(`127.0.0.1:${(server.address() as AddressInfo).port}`, "lane");
  const [call] = (await once(server, "stream")) as [ServerHttp2Stream];
  const memory = { take: () => true, release: () => undefined };
  return { caller, callee: ByteStream.accept(call, { remoteAddress: "", memory, timers }) as ByteStream };
}

test.each([
  ["caller", "end", "complete"],
  ["caller", "destroy", "broken"],
  ["callee", "end", "complete"],
  ["callee", "destroy", "broken"],
] as const)("if the %s calls %s(), the other side sees a %s stream", async (side, action, expected) => {
  const { caller, callee } = await openCall();
  const [writer, reader] = side === "caller" ? [caller, callee] : [callee, caller];
  writer.write(Buffer.from("the first part"));
  await once(reader, "data");
  writer[action]();
  const outcome = await finished(reader, { writable: false }).then(
    () => "complete",
    () => "broken",
  );
  expect(outcome).toBe(expected);
});
