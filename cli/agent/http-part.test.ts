import { expect, test, vi } from "vitest";
import type { NodeStreams } from "#server/rpc";
import { realTimers } from "#test/clients";
import { clientsPort, healthOf } from "./http-part.ts";
import type { ServerPart } from "./server-part.ts";

test.each([
  [100, { ok: true, message: "ok" }],
  [6000, { ok: false, message: expect.stringContaining("has not completed a write") }],
])("the health of a server depends on how long a write has waited (%i ms)", (writeWaitMs, server) => {
  const consensus = { leadership: { leader: "one" }, writeWaitMs };
  expect(healthOf({ consensus } as unknown as ServerPart, undefined)).toEqual({ server });
});

test.each([
  ["ready", true],
  ["initializing", true],
  ["down", false],
  ["disconnected", false],
])("the status %s decides whether the open connection of a node gets requests (%s)", async (status, isAsked) => {
  const server = { consensus: { store: { nodes: new Map([["one", { name: "one", status }]]) } } };
  const streams = { holds: () => true, ask: vi.fn() };
  const port = clientsPort(
    server as unknown as ServerPart,
    streams as unknown as NodeStreams,
    () => undefined,
    realTimers,
  );
  await port.ask("one", { hostStats: {} } as Parameters<typeof port.ask>[1], new AbortController().signal);
  expect([port.isConnected("one"), streams.ask.mock.calls.length > 0]).toEqual([isAsked, isAsked]);
});
