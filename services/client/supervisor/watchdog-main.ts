/**
 * The main program of the watchdog, started as `node watchdog-main.js DIRECTORY`. It is not part of the supervisor, because
 * the supervisor writes the output of tasks and therefore blocks when the disk stalls. It exits by itself when it has no agent
 * and nothing to guard, or when another watchdog has taken its place.
 */
import { mkdirSync, rmSync, statSync, write } from "node:fs";
import { stat } from "node:fs/promises";
import { createConnection, createServer, type Socket } from "node:net";
import { uptime } from "node:os";
import { dirname } from "node:path";
import { createInterface } from "node:readline";
import { assert } from "#core/base";
import { closeInherited } from "#client/process";
import { isPrivate, supervisorPlaces } from "./places.ts";
import { type GuardedRun, Watchdog } from "./watchdog.ts";

const CHECK_EVERY_MS = 200;
/** The minimum lifetime of a watchdog, in which its agent can connect. */
const FIRST_CONNECTION_MS = 10_000;

const directory = process.argv[2];
assert(directory !== undefined, "usage: watchdog-main.js DIRECTORY");
closeInherited();
process.title = "drover-watchdog";
// Without a listener, SIGUSR1 would open Node's debugger, in which any local user can run code.
for (const signal of ["SIGHUP", "SIGINT", "SIGUSR1", "SIGUSR2"] as const) process.on(signal, () => {});

const watchdog = new Watchdog();
const agents = new Set<Socket>();

const path = supervisorPlaces(directory).watchdogSocket;
mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
assert(isPrivate(dirname(path)), `${dirname(path)} is open to other users`);
rmSync(path, { force: true });
createServer(accept).listen(path);
const ownSocket = statSync(path);
void watchForSuccessor();
// If this process was suspended, a renewal may be waiting. Timers fire before input is read, and immediates after it.
setInterval(() => setImmediate(check), CHECK_EVERY_MS);

function accept(socket: Socket): void {
  agents.add(socket.on("close", () => agents.delete(socket)));
  createInterface(socket)
    .on("error", () => socket.destroy())
    // An agent that dies while it writes leaves an incomplete line.
    .on("line", (line) => socket.readableEnded || watchdog.guard(JSON.parse(line) as GuardedRun[]));
}

/**
 * Exits once another watchdog answers at the path of the socket. An agent starts one if the socket was deleted. Nobody
 * renews the deadlines of this process then, so it would kill healthy tasks.
 */
async function watchForSuccessor(): Promise<void> {
  const found = agents.size === 0 ? await stat(path).catch(() => undefined) : undefined;
  if (found && (found.ino !== ownSocket.ino || found.dev !== ownSocket.dev))
    createConnection(path, () => process.exit(0)).on("error", () => {});
  setTimeout(() => void watchForSuccessor(), CHECK_EVERY_MS);
}

function check(): void {
  const killed = watchdog.killOverdue(uptime() * 1000);
  if (killed.length > 0) log(`the watchdog has killed ${killed.join(", ")}, because stop_on_client_after has expired`);
  else if (agents.size === 0 && performance.now() > FIRST_CONNECTION_MS && !watchdog.hasLiveRuns) process.exit(0);
}

/** Writes in the background, because `process.stderr` would wait for the disk. */
function log(message: string): void {
  write(2, `${new Date().toISOString()} ${message}\n`, () => {});
}
