"use strict";
// A service that answers with the name of its version. A version may be slow, give errors, or crash under requests.
const { createServer } = require("node:http");

const [version, flaw, latencyMs] = process.argv.slice(2);
const LATENCY_MS = Number(latencyMs) * (flaw === "slow" ? 2 : 1);
let requests = 0;
let copies = 0;

const server = createServer((request, answer) => {
  if (request.url === "/copies") return answer.end(String(copies));
  if (request.headers.host?.includes("-shadow")) copies++;
  requests++;
  if (flaw === "crash" && requests > 5) process.exit(1);
  const status = flaw === "errors" && requests % 20 === 0 ? 500 : 200;
  return setTimeout(() => answer.writeHead(status).end(version), LATENCY_MS);
});
// Otherwise Node could close an idle connection just when Envoy sends a request on it.
server.keepAliveTimeout = 0;
server.listen(Number(process.env.NOMAD_PORT_http), "127.0.0.1");
