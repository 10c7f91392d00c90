"use strict";
// A service for tests, which answers with its name and its process ID. It refuses to start while a file exists.
const { existsSync } = require("node:fs");
const { createServer } = require("node:http");

const [port, name, blocker] = process.argv.slice(2);
if (existsSync(blocker)) process.exit(1);
createServer((request, answer) => {
  answer.statusCode = request.url === "/" ? 200 : 404;
  answer.end(`${name} ${process.pid}`);
}).listen(Number(port), "127.0.0.1");
