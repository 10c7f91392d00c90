import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { methods } from "#core/rpc";
import { ManualTime } from "#test/clients";
import { Connections } from "./connection.ts";
import { ServerStream } from "./server-stream.ts";

test("calling the HTTP port gives a hint to use the RPC port", async () => {
  const http = createServer().listen(0, "127.0.0.1");
  await once(http, "listening");
  const address = `127.0.0.1:${(http.address() as AddressInfo).port}`;
  const connections = new Connections(address);
  const options = { address, region: "global", timers: new ManualTime() };
  const stream = new ServerStream(connections.control(methods.nodeStream), options, {
    told() {},
    ended() {},
    taken() {},
  });
  const answer = await stream.call({}, new AbortController().signal);
  connections.close();
  http.close();
  expect(answer, JSON.stringify(answer)).toMatchObject({
    failure: { hint: expect.stringContaining("RPC port") as string },
  });
});
