import { expect, test, vi } from "vitest";
import { respond } from "./respond.ts";

test("a long list lets other work run while a fast reader takes it", async () => {
  let [nowMs, turns] = [0, 0];
  using _clock = vi.spyOn(performance, "now").mockImplementation(() => nowMs++);
  const items = Array.from({ length: 20 }, () => "1".repeat(64 * 1024));
  const { body } = await respond({ kind: "list", items }, { pretty: false, gzip: false, extraHeaders: {} });
  const count = (): NodeJS.Immediate => setImmediate(() => ([turns, next] = [turns + 1, count()]));
  let next = count();
  let text = "";
  for await (const part of body) text += String(part);
  clearImmediate(next);
  expect(text === `[${items.join()}]`).toBe(true);
  expect(turns).toBeGreaterThan(5);
});
