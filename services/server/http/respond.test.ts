import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { YieldQueue } from "./json-list.ts";
import { respond } from "./respond.ts";

test("a long list leaves turns to other work, even if its reader never has to wait", async () => {
  let [nowMs, received] = [performance.now(), ""];
  const clock = vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 1));
  onTestFinished(() => clock.mockRestore());
  const items = Array.from({ length: 30 }, () => `"${"x".repeat(70_000)}"`);
  const options = { pretty: false, gzip: false, extraHeaders: {}, yieldQueue: new YieldQueue() };
  const { body } = await respond({ kind: "list", items }, options);
  const lengthInTurn = nextTurn().then(() => received.length);
  for await (const part of body) received += part.toString();
  expect(await lengthInTurn).toBeLessThan(received.length);
  expect(received).toHaveLength(`[${items.join()}]`.length);
});
