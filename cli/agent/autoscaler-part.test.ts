import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { ok } from "#core/base";
import type { ClientsPort } from "#server/http";
import { nodeAsker } from "./autoscaler-part.ts";

test("a node cannot make the leader parse much more than the counters that it was asked for", async () => {
  const ask = (text: string) => {
    const answer = ok({ frames: Readable.from([{ data: Buffer.from(text) }]) });
    const clients = { isConnected: () => true, ask: () => Promise.resolve(answer) };
    return nodeAsker(clients as unknown as ClientsPort)("node", ["a", "b"]);
  };
  expect(await ask("{}".padEnd(1024))).toEqual(ok([]));
  expect(await ask("{}".padEnd(1025))).toMatchObject({ failure: { code: "too_large" } });
});
