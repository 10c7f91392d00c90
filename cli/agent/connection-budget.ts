import { spawnSync } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { existsSync, readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { callerOf, CallerQuota } from "#core/api";
import { type Logger, OPEN_FILES_HINT } from "#core/base";

/** Node announces here every connection that a listener of this process accepts, before any TLS handshake. */
const ACCEPTED = "net.server.socket";
const LIMITS_FILE = "/proc/self/limits";
/** The files that are kept for the agent's own work, such as its log, its checks and its calls to other agents. */
const RESERVE = { files: 256, share: 0.1 };
/** The share of all connections that the busiest port must leave to others. A busy address must leave as much again. */
const SPARED_SHARE = 0.05;
const BUSY_ADDRESS_CONNECTIONS = 16;

export function connectionsMaxFor(filesMax: number): number {
  const reserve = Math.max(RESERVE.files, filesMax * RESERVE.share);
  return Math.floor(filesMax - Math.min(reserve, filesMax / 2));
}

/**
 * Closes incoming TCP connections that would use up the open files of this process, until the returned function is
 * called. The limits of the single listeners cannot ensure that, because they all draw on the same files.
 */
export function limitConnections(logger: Logger, filesMax = openFilesMax()): () => void {
  const max = connectionsMaxFor(filesMax);
  const [ports, callers] = [new CallerQuota(max), new CallerQuota(max)];
  let [open, hasWarned] = [0, false];
  const refuse = (socket: Socket): void => {
    socket.destroy();
    if (hasWarned) return;
    hasWarned = true;
    const message = `connections are refused, because ${open} are open and the agent has a limit of ${filesMax} open files`;
    logger.log("warn", message, { hint: OPEN_FILES_HINT });
  };
  const accepted = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    if (socket.destroyed || socket.localPort === undefined) return;
    const [port, caller] = [String(socket.localPort), `${callerOf(socket)} ${socket.localPort}`];
    // Busy ports and addresses are refused first, so that a flood of the API does not lock out nodes and servers.
    const shares = Number(ports.held(port) > max / 2) + Number(callers.held(caller) >= BUSY_ADDRESS_CONNECTIONS);
    if (open >= max - shares * SPARED_SHARE * max) return refuse(socket);
    open++;
    ports.take(port);
    callers.take(caller);
    socket.once("close", () => {
      open--;
      ports.release(port);
      callers.release(caller);
    });
  };
  subscribe(ACCEPTED, accepted);
  return () => void unsubscribe(ACCEPTED, accepted);
}

/** Returns the soft limit, which Node has raised as far as it could when it started. */
function openFilesMax(): number {
  const text = existsSync(LIMITS_FILE)
    ? /^Max open files +(\d+)/m.exec(readFileSync(LIMITS_FILE, "utf8"))?.[1]
    : spawnSync("/bin/sh", ["-c", "ulimit -n"], { encoding: "utf8" }).stdout;
  return Number(text) || Number.MAX_SAFE_INTEGER;
}
