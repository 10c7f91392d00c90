import { expect, test } from "vitest";
import { ok } from "#core/base";
import type { Transport } from "#integrations/consul";
import { interruptible } from "./interruptible.ts";

test.each([
  ["GET", ["GET"]],
  ["PUT", ["PUT", "DELETE"]],
] as const)("a split that is interrupted during its first %s sends %j", async (first, expected) => {
  const controller = new AbortController();
  const sent: string[] = [];
  const send: Transport["send"] = async ({ method }) => {
    sent.push(method);
    controller.abort();
    return ok({ status: 200, headers: {}, text: "" });
  };
  const transport = interruptible({ send, close: () => undefined }, controller.signal);
  await transport.send({ method: first, path: "/config" });
  await transport.send({ method: "DELETE", path: "/config" });
  expect(sent).toEqual(expected);
});
