"use strict";
// A small HTTP service for tests, which answers with its version. PUT /behave {"errorRate": 0.05, "delayMs": 10}
// changes how it behaves.
const { createServer } = require("node:http");

const [port, version] = process.argv.slice(2);
let behaviour = { errorRate: 0, delayMs: 0, failsFor: "", hangs: false };
let count = 0;
/** The answers that are held back while the service hangs. */
const held = [];
/** The number of mirrored requests, which Envoy marks in their host name. */
let mirrored = 0;

const server = createServer((request, answer) => {
  if (request.method === "PUT" && request.url === "/behave") {
    let body = "";
    request.on("data", (chunk) => (body += chunk));
    request.on("end", () => {
      behaviour = { ...behaviour, ...JSON.parse(body) };
      if (!behaviour.hangs) for (const late of held.splice(0)) late.end(version);
      answer.end("well\n");
    });
    return;
  }
  if (request.url === "/seen") return void answer.end(JSON.stringify({ count, mirrored }));
  if (/-shadow(?::|$)/.test(request.headers.host ?? "")) mirrored++;
  const { errorRate, delayMs, failsFor, hangs } = behaviour;
  // The sidecar names the calling service in this header.
  const caller = /URI=[^;,]*\/svc\/([^;,]+)/.exec(request.headers["x-forwarded-client-cert"] ?? "")?.[1];
  // Errors are spread evenly, so that even a small sample has the intended error rate.
  const fails = Math.floor((count + 1) * errorRate) > Math.floor(count * errorRate) || caller === failsFor;
  count++;
  if (hangs) return void held.push(answer);
  setTimeout(() => answer.writeHead(fails ? 500 : 200).end(version), delayMs);
});
server.keepAliveTimeout = 60_000;
server.listen(Number(port), "127.0.0.1", () => process.stdout.write("listening\n"));
