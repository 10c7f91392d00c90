"use strict";
// Both services of the demo run this program. It answers requests, and fails ERROR_PERCENT percent of them, except for
// health checks. If it has an upstream, it also calls the upstream 200 times a second.
const { Agent, createServer, get } = require("node:http");

const { NOMAD_PORT_http: port, NOMAD_UPSTREAM_ADDR_api: upstream, ERROR_PERCENT: errorPercent = "0" } = process.env;
const agent = new Agent({ keepAlive: true });

createServer((request, response) => {
  const status = request.url !== "/health" && Math.random() * 100 < Number(errorPercent) ? 500 : 200;
  setTimeout(() => response.writeHead(status).end(), 50);
}).listen(Number(port), "127.0.0.1");

if (upstream !== undefined)
  setInterval(() => get(`http://${upstream}/`, { agent }, (answer) => answer.resume()).on("error", () => {}), 5);
