"use strict";
// Both services of the demo. With an upstream, it calls that 200 times a second. Otherwise it answers, and fails the
// share of its requests that ERROR_PERCENT names.
const { Agent, createServer, get } = require("node:http");

const { NOMAD_PORT_http: port, NOMAD_UPSTREAM_ADDR_api: upstream, ERROR_PERCENT: errorPercent = "0" } = process.env;
const agent = new Agent({ keepAlive: true });

createServer((request, response) => {
  const status = request.url !== "/health" && Math.random() * 100 < Number(errorPercent) ? 500 : 200;
  setTimeout(() => response.writeHead(status).end(), 50);
}).listen(Number(port), "127.0.0.1");

if (upstream !== undefined)
  setInterval(() => get(`http://${upstream}/`, { agent }, (answer) => answer.resume()).on("error", () => {}), 5);
