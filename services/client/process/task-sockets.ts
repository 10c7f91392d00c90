/**
 * Keeps tasks from sending file descriptors to the agent over Unix sockets.
 *
 * The kernel closes such a descriptor in the thread that reads or closes the connection, and the sender decides how long
 * that takes: it can send a TCP socket with SO_LINGER, or a pipe whose lock it holds. No signal ends the wait for a pipe,
 * so descriptors must be refused when they are sent. That needs Linux 6.16; see docs/isolation.md.
 */
import { createRequire } from "node:module";
import { type Server, Socket } from "node:net";

const AF_UNIX = 1;
const SOCK_STREAM = 1;
const SOCK_CLOEXEC = 0o2000000;
const SOL_SOCKET = 1;
const SO_PASSRIGHTS = 83;

interface SocketCalls {
  readonly create: () => number;
  /** This call has no effect on a kernel that does not know the option. */
  readonly refuseDescriptors: (socket: number) => void;
}

/** The calls are bound when they are needed, so that a node without tasks does not load koffi. */
function socketCalls(): SocketCalls | undefined {
  if (process.platform !== "linux") return undefined;
  try {
    const libc = (createRequire(import.meta.url)("koffi") as typeof import("koffi").default).load(null);
    const socket = libc.func("int socket(int, int, int)");
    const setOption = libc.func("int setsockopt(int, int, int, void *, unsigned int)");
    const off = new Int32Array(1);
    return {
      create: () => socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0) as number,
      refuseDescriptors: (descriptor) => void setOption(descriptor, SOL_SOCKET, SO_PASSRIGHTS, off, off.byteLength),
    };
  } catch {
    return undefined;
  }
}

/** Makes the future connections of a listening server refuse descriptors. Call it before a task can reach the server. */
export function refuseDescriptors(server: Server): void {
  // Node has no public way to get the descriptor of a server.
  socketCalls()?.refuseDescriptors((Reflect.get(server, "_handle") as { fd: number }).fd);
}

/** Connects to a Unix socket on which a task listens. The connection refuses descriptors. */
export function connectToTask(path: string, options: { readonly signal?: AbortSignal } = {}): Socket {
  const calls = socketCalls();
  if (!calls) return new Socket(options).connect(path);
  // Node would create and connect the socket in one step, and the task could send before the option is set.
  const fd = calls.create();
  if (fd < 0) return new Socket().destroy(new Error("cannot create a socket; the agent may have too many open files"));
  calls.refuseDescriptors(fd);
  // Without manualStart, Node would start to read before the socket is connected.
  const unconnected = { ...options, fd, manualStart: true };
  return new Socket(unconnected).connect(path);
}
