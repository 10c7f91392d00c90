"use strict";
// A service of the demo. If it has the upstream `api`, it passes each request on, and returns the answer.
const { createServer } = require("node:http");

const { NOMAD_GROUP_NAME: name, NOMAD_PORT_http: port, NOMAD_UPSTREAM_ADDR_api: upstream } = process.env;

async function answer(path) {
  if (upstream === undefined) return [200, `hello from ${name}`];
  const called = await fetch(`http://${upstream}${path}`);
  return [called.status, `${name} called api: ${called.status} ${(await called.text()).trim()}`];
}

createServer((request, response) => {
  void answer(request.url)
    .catch((error) => [502, `${name} cannot reach its sidecar: ${error.message}`])
    .then(([status, text]) => response.writeHead(status).end(`${text}\n`));
}).listen(Number(port), "127.0.0.1");
