import { randomUUID } from "node:crypto";
import { chmodSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Duplex } from "node:stream";
import { err, ok, type Result, shortId } from "#core/base";
import { pinInside, replaceFile, systemFailure } from "#client/confined";
import type { TaskSockets } from "#client/sockets";
import type { TaskPlaces } from "./directory.ts";
import type { Scope } from "./interpolate.ts";

export const API_SOCKET = "api.sock";
const CONNECTIONS_PER_TASK_MAX = 32;
/**
 * The maximum length of a socket path; Node silently truncates longer ones. On Linux, the path of a pinned folder
 * always fits, because it is a short path in /proc/self/fd.
 */
const SOCKET_PATH_BYTES_MAX = 103;

interface SocketOwner {
  readonly taskPlaces: TaskPlaces;
  readonly sockets: TaskSockets;
}

export function openApiSocket(task: SocketOwner, serve: (socket: Duplex) => void): Result<Disposable> {
  return openTaskSocket(task, API_SOCKET, serve);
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
 * set, and is then moved. A socket of Node removes the original path when it closes. That path goes through /proc/self/fd,
 * and by then the descriptor may refer to another folder. The original name is therefore random, so that Node cannot
 * remove another file.
 */
export function openTaskSocket(task: SocketOwner, name: string, serve: (socket: Duplex) => void): Result<Disposable> {
  const connections = new Set<Duplex>();
  const admit = (socket: Duplex): void => {
    if (connections.size >= CONNECTIONS_PER_TASK_MAX) return void socket.destroy();
    connections.add(socket.once("close", () => connections.delete(socket)));
    serve(socket);
  };
  const listener = placeSocket(task.taskPlaces, name, (path) => task.sockets.listen(path, admit));
  if (!listener.ok) return listener;
  const close = (): void => {
    listener.value[Symbol.dispose]();
    for (const socket of connections) socket.destroy();
  };
  return ok({ [Symbol.dispose]: close });
}

/** Creates the socket with `listen` and moves it into `secrets`. */
function placeSocket(places: TaskPlaces, name: string, listen: (path: string) => Disposable): Result<Disposable> {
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
  let listener: Disposable | undefined;
  try {
    listener = listen(path);
    // A container image may run as any user. The folders above the socket restrict access to it.
    chmodSync(path, 0o777);
    replaceFile(path, join(target.path, name));
    return ok(listener);
  } catch (cause) {
    listener?.[Symbol.dispose]();
    rmSync(path, { force: true });
    return systemFailure("create", name, cause);
  }
}
