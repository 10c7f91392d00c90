import { Duplex, PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { ok } from "#core/base";
import { bringToLeader, type Exchange } from "./forward.ts";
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
