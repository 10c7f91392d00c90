import { expect, test } from "vitest";
import { outputOf } from "./programs.ts";
import { textOf } from "./streams.ts";

const run = (...command: string[]): Promise<string> => textOf(outputOf(command, {}), 1000, "the output");

test.runIf(process.platform === "linux")("a program that asks for too much memory fails with the limit", async () => {
  expect(await run("dd", "bs=400M")).toBe("");
  await expect(run("dd", "bs=600M")).rejects.toThrow("dd ran out of memory (a download's programs may use 512 MiB");
});

test("the error for a missing program says to install it", async () => {
  await expect(run("no-such-program")).rejects.toThrow("install it on the node");
});
