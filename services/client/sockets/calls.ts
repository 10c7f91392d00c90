import { createRequire } from "node:module";
import { constants } from "node:os";

const AF_UNIX = 1;
const SOCK_STREAM = 1;
const SOCK_NONBLOCK = 0o4000;
const SOCK_CLOEXEC = 0o2000000;
const SOL_SOCKET = 1;
const SO_OOBINLINE = 10;
const SO_PASSRIGHTS = 83;
const SHUT_WR = 1;
const SHUT_RDWR = 2;
const MSG_PEEK = 0x2;
const MSG_CTRUNC = 0x8;
const MSG_NOSIGNAL = 0x4000;
const BACKLOG = 128;
const READ_BYTES = 64 * 1024;

export const WOULD_BLOCK = -constants.errno.EAGAIN;

interface Interest {
  readonly readable?: boolean;
  readonly writable?: boolean;
}

export interface Watch {
  /** Replaces the events of interest. Call it again after every event, because an error of the socket stops the watch. */
  readonly waitFor: (interest: Interest) => void;
  readonly close: () => void;
}

/** System calls for Unix stream sockets. None of them waits. A negative result is a negated errno. */
export interface SocketCalls {
  readonly create: () => number;
  /** Makes the peer's attempts to send a descriptor fail. This call has no effect before Linux 6.16. */
  readonly refuseDescriptors: (socket: number) => void;
  readonly listen: (socket: number, path: string) => number;
  readonly accept: (listener: number) => number;
  readonly connect: (socket: number, path: string) => number;
  /** Returns the next bytes, or 0 at the end. A message that carries a descriptor is reported, but stays in the socket. */
  readonly receive: (socket: number) => Buffer | "descriptor" | number;
  readonly send: (socket: number, bytes: Buffer) => number;
  readonly endOutput: (socket: number) => void;
  /** Stops the arrival of further messages or connections. Those that have arrived can still be taken. */
  readonly shutDown: (socket: number) => void;
  readonly close: (socket: number) => void;
  readonly watch: (socket: number, ready: () => void, options: { readonly keepsRunning: boolean }) => Watch;
}

type Koffi = typeof import("koffi").default;

/**
 * Returns the calls, or undefined on other systems and without koffi. They are bound at the first use, so that a node
 * without tasks does not load koffi.
 */
export const socketCalls = remembered((): SocketCalls | undefined => {
  if (process.platform !== "linux") return undefined;
  try {
    return bind(createRequire(import.meta.url)("koffi") as Koffi);
  } catch {
    return undefined;
  }
});

function remembered<T>(compute: () => T): () => T {
  let known: { readonly value: T } | undefined;
  return () => (known ??= { value: compute() }).value;
}

function bind(koffi: Koffi): SocketCalls {
  const create = systemCall(koffi, "int socket(int, int, int)");
  const setOption = systemCall(koffi, "int setsockopt(int, int, int, void *, unsigned int)");
  const name = systemCall(koffi, "int bind(int, void *, unsigned int)");
  const listen = systemCall(koffi, "int listen(int, int)");
  const accept = systemCall(koffi, "int accept4(int, void *, void *, int)");
  const connect = systemCall(koffi, "int connect(int, void *, unsigned int)");
  const send = systemCall(koffi, "long send(int, void *, size_t, int)");
  const shutDown = systemCall(koffi, "int shutdown(int, int)");
  const set = (socket: number, option: number, value: number): void =>
    void setOption(socket, SOL_SOCKET, option, Int32Array.of(value), Int32Array.BYTES_PER_ELEMENT);
  // Without this option, a peek would skip an out-of-band message, and the read would then drop it with its descriptor.
  const withInlineMessages = (socket: number): number => {
    if (socket >= 0) set(socket, SO_OOBINLINE, 1);
    return socket;
  };
  return {
    create: () => withInlineMessages(create(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)),
    refuseDescriptors: (socket) => set(socket, SO_PASSRIGHTS, 0),
    listen: (socket, path) => name(socket, ...addressOf(path)) || listen(socket, BACKLOG),
    accept: (listener) => withInlineMessages(accept(listener, null, null, SOCK_NONBLOCK | SOCK_CLOEXEC)),
    connect: (socket, path) => connect(socket, ...addressOf(path)),
    receive: bindReceive(koffi),
    send: (socket, bytes) => send(socket, bytes, bytes.length, MSG_NOSIGNAL),
    endOutput: (socket) => void shutDown(socket, SHUT_WR),
    shutDown: (socket) => void shutDown(socket, SHUT_RDWR),
    close: systemCall(koffi, "int close(int)"),
    watch(socket, ready, { keepsRunning }) {
      // Koffi calls back outside Node's usual scope, where promises and `process.nextTick` would not be processed.
      const notify = (): void => void setImmediate(ready);
      const poll = koffi.node.poll(socket, {}, notify);
      if (!keepsRunning) poll.unref();
      return { waitFor: (interest) => poll.start(interest, notify), close: () => poll.close() };
    },
  };
}

/**
 * A peek leaves a descriptor in the socket, so it cannot trigger the final close. With no room for control data, the
 * kernel reports the descriptor as MSG_CTRUNC (see unix(7)). The read then takes only the bytes that the peek has seen.
 */
function bindReceive(koffi: Koffi): SocketCalls["receive"] {
  const header = koffi.struct({
    name: "void *",
    nameLength: "unsigned int",
    parts: koffi.pointer(koffi.struct({ base: "void *", length: "size_t" })),
    partCount: "size_t",
    control: "void *",
    controlLength: "size_t",
    flags: "int",
  });
  const peek = koffi.load(null).func("recvmsg", "long", ["int", koffi.inout(koffi.pointer(header)), "int"]);
  const read = systemCall(koffi, "long read(int, void *, size_t)");
  const parts = { base: Buffer.alloc(READ_BYTES), length: READ_BYTES };
  return (socket) => {
    const message = { name: null, nameLength: 0, parts, partCount: 1, control: null, controlLength: 0, flags: 0 };
    const seen = peek(socket, message, MSG_PEEK) as number;
    if (seen < 0) return -koffi.errno();
    if (message.flags & MSG_CTRUNC) return "descriptor";
    const taken = seen && read(socket, parts.base, seen);
    return taken > 0 ? Buffer.copyBytesFrom(parts.base, 0, taken) : taken;
  };
}

function systemCall(koffi: Koffi, prototype: string): (...args: unknown[]) => number {
  const call = koffi.load(null).func(prototype);
  return (...args) => {
    const result = call(...args) as number;
    return result < 0 ? -koffi.errno() : result;
  };
}

/** Returns a sockaddr_un structure and its length. */
function addressOf(path: string): [Buffer, number] {
  const address = Buffer.concat([Buffer.from(Uint16Array.of(AF_UNIX).buffer), Buffer.from(`${path}\0`)]);
  return [address, address.length];
}
