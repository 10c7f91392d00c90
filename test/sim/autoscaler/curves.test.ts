import { expect, test } from "vitest";
import { runCurves } from "./curves.ts";

test("under 10,000 load curves, the count reaches its target in the documented time and never oscillates", () => {
  let text = "";
  runCurves({ seeds: 10_000, seed: undefined, from: 1 }, { write: (line) => void (text += line) });
  expect(text).toMatch(/^10000 load curves with \d{5,} changes: none oscillated/);
}, 120_000);
