import { expect, test } from "vitest";
import { withoutSecrets } from "./redact.ts";

test("secrets that match parts of the replacement cannot make a text grow without limit", () => {
  const secrets = ["word"];
  let text = "[redacted]";
  for (let round = 0; round < 40; round++) {
    const parts = Array.from({ length: text.length - 3 }, (_, at) => text.slice(at, at + 4));
    const next = parts.find((part) => !secrets.includes(part)) ?? "word";
    secrets.push(next);
    text = text.replaceAll(next, "[redacted]");
  }
  expect(withoutSecrets("word", secrets).length).toBeLessThan(50);
});
