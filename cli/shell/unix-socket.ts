import { closeSync, openSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { basename, dirname } from "node:path";

const SOCKET_PATH_BYTES_MAX = 107;

/**
 * Connects to a Unix socket. The socket of a task often has a longer path than the kernel accepts, and is then reached
 * through a descriptor of its folder. If this throws, Node's HTTP client reports the error as a failure of the request.
 */
export function connectToSocket(path: string): Socket {
  if (process.platform !== "linux" || Buffer.byteLength(path) <= SOCKET_PATH_BYTES_MAX) return connect({ path });
  const descriptor = openSync(dirname(path), "r");
  return connect({ path: `/proc/self/fd/${descriptor}/${basename(path)}` }).once("close", () => closeSync(descriptor));
}
