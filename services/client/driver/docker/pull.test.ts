import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { readProgress } from "./pull.ts";

test("a connection that breaks after the daemon has reported an error causes no uncaught exception", async () => {
  const answer = new PassThrough().on("error", () => undefined);
  answer.write('{"error":"unexpected EOF"}\n');
  await expect(readProgress(answer)).rejects.toThrow("unexpected EOF");
  expect(() => answer.emit("error", new Error("aborted"))).not.toThrow();
});
