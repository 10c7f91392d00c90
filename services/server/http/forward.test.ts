import { Duplex, PassThrough } from "node:stream";
import { finished } from "node:stream/promises";
import { expect, test } from "vitest";
import { ok } from "#core/base";
import { bringToLeader, type Exchange, forward, socketOn } from "./forward.ts";
import { Cancellation } from "./cancellation.ts";
import type { HttpPorts } from "./ports.ts";
import type { ApiRequest } from "./request.ts";

test.each([
  ["operator.snapshot", "GET", 3, "No cluster leader"],
  ["operator.restore", "PUT", 1, "may or may not take effect"],
])("if the leader hangs up, %s (%s) is sent %i times and fails with: %s", async (endpoint, method, times, message) => {
  const relays: Duplex[] = [];
  const reach = async () => {
    const relay: Duplex = new Duplex({ read: () => undefined, write: () => void relay.destroy() });
    relays.push(relay);
    return ok(relay);
  };
  const request = { endpoint, method, cancellation: new Cancellation(), bodyBytes: Buffer.alloc(0) };
  const exchange = { url: "/", incoming: { headers: {} }, response: new PassThrough() };
  const result = await bringToLeader(
    request as unknown as ApiRequest,
    exchange as unknown as Exchange,
    { route: { reach } } as unknown as HttpPorts,
  );
  expect(result).toMatchObject({ failure: { message: expect.stringContaining(message) } });
  expect(relays).toHaveLength(times);
});

test.each(["Transfer-Encoding: chunked\r\n\r\n4\r\npart\r\n", "Content-Length: 9\r\n\r\npart"])(
  "an incomplete answer breaks off even if its relay ends regularly (%#)",
  async (rest) => {
    const relay = new Duplex({ read: () => undefined, write: (_bytes, _encoding, done) => done() });
    const request = { method: "GET", cancellation: new Cancellation(), bodyBytes: Buffer.alloc(0) };
    const response = Object.assign(new PassThrough(), { writeHead: () => undefined });
    const exchange = { url: "/", incoming: { headers: {} }, response };
    relay.push(`HTTP/1.1 200 OK\r\n${rest}`);
    await forward(request as unknown as ApiRequest, exchange as unknown as Exchange, socketOn(relay));
    relay.push(null);
    await expect(finished(response.resume())).rejects.toThrow("aborted");
  },
);
