import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { SlowUploads } from "./slow-uploads.ts";

test.each([
  ["/accepted", /200 OK.*ab$/s, false],
  ["/refused", /403 Forbidden/, true],
])("an upload to %s may exceed the time limit only if its response has not begun", async (path, answer, isCut) => {
  const server = createServer({ requestTimeout: 0, headersTimeout: 0, connectionsCheckingInterval: 5 });
  const uploads = new SlowUploads();
  server.on("clientError", (error, socket) => uploads.isExempt(error, socket) || socket.destroy());
  server.on("request", (request, response) => {
    server.requestTimeout = 1;
    uploads.allow(request, response);
    if (request.url === "/refused") response.writeHead(403).end();
    else void text(request).then((body) => response.setHeader("Connection", "close").end(body));
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const caller = connect((server.address() as AddressInfo).port, "127.0.0.1");
  caller.write(`PUT ${path} HTTP/1.1\r\nHost: here\r\nContent-Length: 2\r\n\r\na`);
  const [, socket] = await once(server, "clientError");
  expect(socket.destroyed).toBe(isCut);
  if (!isCut) caller.write("b");
  expect(await text(caller)).toMatch(answer);
});
