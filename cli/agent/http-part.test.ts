import { expect, test } from "vitest";
import { healthOf } from "./http-part.ts";
import type { ServerPart } from "./server-part.ts";

test.each([
  [100, { ok: true, message: "ok" }],
  [6000, { ok: false, message: expect.stringContaining("has not completed a write") }],
])("the health of a server depends on how long a write has waited (%i ms)", (writeWaitMs, server) => {
  const consensus = { leadership: { leader: "one" }, writeWaitMs };
  expect(healthOf({ consensus } as unknown as ServerPart, undefined)).toEqual({ server });
});
