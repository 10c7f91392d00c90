import { randomUUID } from "node:crypto";
import { renameSync, rmSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { dirname, join } from "node:path";
import { err, ok, type Result, shortId } from "#core/base";
import { pinInside, systemFailure } from "#client/confined";
import { refuseDescriptors } from "#client/process";
import type { TaskPlaces } from "./directory.ts";
import type { Scope } from "./interpolate.ts";

export const API_SOCKET = "api.sock";
const CONNECTIONS_PER_TASK_MAX = 32;
/**
 * The maximum length of a socket path; Node silently truncates longer ones. On Linux, the path of a pinned folder
 * always fits, because it is a short path in /proc/self/fd.
 */
const SOCKET_PATH_BYTES_MAX = 103;

export function openApiSocket(places: TaskPlaces, serve: (socket: Socket) => void): Promise<Result<Disposable>> {
  return openTaskSocket(places, API_SOCKET, serve);
}

/**
 * Returns the path at which a task finds a socket in its `secrets` folder. If the absolute path is too long for a
 * socket, the path is relative to the task's folder, in which the task starts.
 */
export function socketPathOf({ env }: Scope, name: string): string {
  const path = join(env["NOMAD_SECRETS_DIR"] ?? "", name);
  return Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX ? join("secrets", name) : path;
}

/**
 * Listens on a socket in `secrets` until the result is disposed of, which also ends all connections.
 *
 * The socket is created in the folder of the allocation, where a task cannot replace it with a link before its mode is
 * set, and is then moved. Node removes the original path when the socket closes. That path goes through /proc/self/fd,
 * and by then the descriptor may refer to another folder. The original name is therefore random, so that Node cannot
 * remove another file.
 */
export async function openTaskSocket(
  places: TaskPlaces,
  name: string,
  serve: (socket: Socket) => void,
  { pauseOnConnect = false } = {},
): Promise<Result<Disposable>> {
  const connections = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true, pauseOnConnect }, (socket) => {
    connections.add(socket.once("close", () => connections.delete(socket)));
    serve(socket);
  });
  server.maxConnections = CONNECTIONS_PER_TASK_MAX;
  // This error listener is never removed, because a later failure to accept a connection must not crash the agent.
  const failed = new Promise<Error>((resolve) => server.on("error", resolve));
  const close = (): void => {
    server.close();
    for (const socket of connections) socket.destroy();
  };
  // The socket is writable for all users, because a container image may run as any user. The folders above the socket
  // restrict access to it.
  const placed = placeSocket(places, name, (path) => {
    server.listen({ path, writableAll: true }).unref();
    if (server.listening) refuseDescriptors(server);
    return server.listening;
  });
  if (placed.ok && placed.value) return ok({ [Symbol.dispose]: close });
  const reason = placed.ok ? systemFailure("listen on", name, await failed) : placed;
  close();
  return reason;
}

/** Creates the socket with `listen` and moves it into `secrets`. Returns false if `listen` returns false. */
function placeSocket(places: TaskPlaces, name: string, listen: (path: string) => boolean): Result<boolean> {
  const root = dirname(places.root);
  const pinnedRoot = pinInside(root, ".");
  if (!pinnedRoot.ok) return pinnedRoot;
  using source = pinnedRoot.value;
  const pinnedSecrets = pinInside(root, places.secrets);
  if (!pinnedSecrets.ok) return pinnedSecrets;
  using target = pinnedSecrets.value;
  const path = join(source.path, `.api-${shortId(randomUUID())}`);
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX)
    return err("too_large", `the path ${path} is too long for a socket`);
  try {
    if (!listen(path)) return ok(false);
    renameSync(path, join(target.path, name));
    return ok(true);
  } catch (cause) {
    rmSync(path, { force: true });
    return systemFailure("create", name, cause);
  }
}
