import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { EnvoyAdmin } from "./admin.ts";

test("an answer that is not JSON is a failure", async () => {
  await using server = createServer((_, response) => response.end("<html>")).listen(0, "127.0.0.1");
  await once(server, "listening");
  const admin = new EnvoyAdmin({ host: "127.0.0.1", port: (server.address() as AddressInfo).port });
  const message = "Envoy's admin interface: the answer to /clusters is not JSON";
  expect(await admin.json("/clusters")).toMatchObject({ ok: false, failure: { message } });
});
