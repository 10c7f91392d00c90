import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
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

test("a failure quotes only the beginning of the answer", async () => {
  const admin = await adminOf((_, response) => response.writeHead(500).end("x".repeat(100_000)));
  const answer = await admin.call("/ready");
  expect(!answer.ok && answer.failure.message.length).toBeLessThan(1_000);
});

test("an answer that never ends is given up, although its connection is not idle", async () => {
  const admin = await adminOf((_, response) => {
    response.write("x");
    vi.advanceTimersByTime(60_000);
  });
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const message = "Envoy's admin interface: the answer has not ended within 30 s";
  expect(await admin.call("/ready")).toMatchObject({ failure: { code: "timeout", message } });
});

test("only counters with a name of a sensible length and a count are returned", async () => {
  const names = [{ toString: 1 }, 7, "x".repeat(100_000), "good"].map((name) => ({ name, value: 1 }));
  const stats = [null, ...names, { name: "text", value: "1" }, { name: "negative", value: -1 }];
  const counters = await (await adminOf(JSON.stringify({ stats }))).counters("");
  expect(counters.ok && [...counters.value]).toEqual([["good", 1]]);
});

test.each(["null", "{}", '{"stats":"x"}'])("the answer %s is a failure and not a list of counters", async (answer) => {
  expect(await (await adminOf(answer)).counters("")).toMatchObject({ ok: false });
});
