import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { afterAll, expect, test } from "vitest";
import { ok } from "#core/base";
import { systemTimers as timers } from "#cli/platform";
import { askRegion } from "./ask.ts";

let hangUps = 0;
const server = createServer(({ url = "", headers, socket }, response) => {
  if (url.startsWith("/flaky") && hangUps++ === 0) socket.destroy();
  else if (url.startsWith("/stalls")) response.write("[");
  else response.writeHead(403).end(`${url} ${headers["x-nomad-token"]?.toString()}`);
});
await once(server.listen(0, "127.0.0.1"), "listening");
afterAll(() => void server.close());

function ask(url: string, timeoutMs: number) {
  const connectToRegion = async () => ok(connect((server.address() as AddressInfo).port, "127.0.0.1"));
  const question = { url, headers: { "x-nomad-token": "secret" }, address: "", signal: new AbortController().signal };
  return askRegion("us", { ...question, timeoutMs }, { connectToRegion, timers });
}

test("a request names its region, carries the token, and is repeated after a hang-up", async () => {
  const answer = { status: 403, chunks: [Buffer.from("/flaky?region=us&prefix=a secret")] };
  expect(await ask("/flaky?region=*&prefix=a", 20_000)).toMatchObject(ok(answer));
});

test("the deadline also covers the body of the answer", async () => {
  expect(await ask("/stalls", 100)).toHaveProperty("failure.code", "timeout");
});
