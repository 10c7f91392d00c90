// Logs in to PostgreSQL for each request, and answers with the name of the user. It reloads its credentials on
// SIGWINCH, a signal that does no harm if it arrives before the handler is installed.
const { execFile } = require("node:child_process");
const { readFileSync, writeFileSync } = require("node:fs");
const { createServer } = require("node:http");

const [psql, port] = process.argv.slice(2);
let env;

function readCredentials() {
  const [PGUSER, PGPASSWORD] = readFileSync("secrets/database", "utf8").split(" ");
  env = { PGUSER, PGPASSWORD, PGHOST: "127.0.0.1", PGPORT: port, PGDATABASE: "postgres" };
}

process.on("SIGWINCH", readCredentials);
readCredentials();
const server = createServer((_request, response) => {
  execFile(psql, ["-XAtc", "SELECT current_user"], { env }, (error, user) => response.end(error?.message ?? user));
});
server.listen(0, "127.0.0.1", () => writeFileSync("local/port", String(server.address().port)));
