"use strict";
// A service for tests, which answers with its name. If it is given an address, it also calls that address continuously,
// and `/tally` shows how often it got each answer.
const { Agent, createServer, get } = require("node:http");

const [port, name, upstream] = process.argv.slice(2);
const agent = new Agent({ keepAlive: true });
const tally = {};

function call() {
  const count = (key) => (tally[key] = (tally[key] ?? 0) + 1);
  const sent = get(`http://${upstream}/`, { agent }, (answer) => {
    if (answer.statusCode !== 200) return count(answer.resume().statusCode);
    return answer.on("data", (body) => count(String(body)));
  });
  sent.on("error", (error) => count(error.code));
}

// Answers take a while, so that some requests are always open when an instance stops.
createServer((request, answer) => {
  if (request.url.startsWith("/tally")) answer.end(JSON.stringify(tally));
  else setTimeout(() => answer.end(name), 100);
}).listen(Number(port), "127.0.0.1");
if (upstream) setInterval(call, 40);
