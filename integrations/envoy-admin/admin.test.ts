import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { EnvoyAdmin } from "./admin.ts";

async function adminOf(answer: string | RequestListener): Promise<EnvoyAdmin> {
  const server = createServer(typeof answer === "string" ? (_, response) => response.end(answer) : answer);
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return new EnvoyAdmin({ host: "127.0.0.1", port: (server.address() as AddressInfo).port }, 1024 * 1024);
}

test("an answer that is not JSON is a failure", async () => {
  const admin = await adminOf("<html>");
  const message = "Envoy's admin interface: the answer to /clusters is not JSON";
  expect(await admin.json("/clusters")).toMatchObject({ ok: false, failure: { message } });
});

test.each([
  ["too many values", `[${"{},".repeat(100_000)}0]`],
  ["too many members", JSON.stringify(Object.fromEntries(Array.from({ length: 5_000 }, (_, at) => [`m${at}`, 0])))],
  ["too many levels", "[".repeat(100) + "]".repeat(100)],
])("an answer with %s is not parsed", async (_, answer) => {
  const read = await (await adminOf(answer)).json("/config_dump");
  expect(read.ok || read.failure.code).toBe("too_large");
});
