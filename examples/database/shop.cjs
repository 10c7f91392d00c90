"use strict";
// Answers each request with a greeting and the name of its database user. It reads its settings for each request, so it
// keeps serving while that user is replaced.
const { execFile } = require("node:child_process");
const { readFileSync } = require("node:fs");
const { createServer } = require("node:http");

const { NOMAD_IP_http, NOMAD_PORT_http, NOMAD_SECRETS_DIR, PATH } = process.env;
const readSettings = () => JSON.parse(readFileSync(`${NOMAD_SECRETS_DIR}/settings.json`, "utf8"));

createServer((request, answer) => {
  const { host, port, user, password, greeting } = readSettings();
  const env = { PATH, PGHOST: host, PGPORT: port, PGUSER: user, PGPASSWORD: password, PGDATABASE: "postgres" };
  execFile("psql", ["-XAtc", "select current_user"], { env }, (error, name) => {
    if (error) answer.writeHead(503).end(error.message);
    else answer.end(`${greeting} from process ${process.pid}, database user ${name}`);
  });
}).listen(Number(NOMAD_PORT_http), NOMAD_IP_http);
