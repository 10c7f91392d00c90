import { connect, createServer, Socket } from "node:net";
import { systemError } from "#client/process";
import { type SocketCalls, socketCalls, WOULD_BLOCK } from "./calls.ts";
import { GuardedConnection, type TaskConnection } from "./connection.ts";
import { Quarantine } from "./quarantine.ts";

/** The pause of a listener that cannot accept a connection, for example because the agent has too many open files. */
const ACCEPT_RETRY_MS = 250;

type Serve = (connection: TaskConnection) => void;

/** Opens sockets to one task, which share a quarantine. Without the system calls, it uses Node's unprotected sockets. */
export class TaskSockets {
  readonly #guarded: GuardedSockets | undefined;

  constructor(calls = socketCalls()) {
    this.#guarded = calls && new GuardedSockets(calls);
  }

  /** Has created the socket when it returns, or throws. Disposing of the result leaves accepted connections open. */
  listen(path: string, serve: Serve): Disposable {
    return this.#guarded?.listen(path, serve) ?? listenUnguarded(path, serve);
  }

  /** Resolves the path before it returns. A failure is reported by the connection's `error` event. */
  connect(path: string): TaskConnection {
    try {
      return this.#guarded?.connect(path) ?? connect(path);
    } catch (error) {
      // The error is delayed, because Node's HTTP client adds its listeners only in the next tick.
      const failed = new Socket();
      failed.cork();
      setImmediate(() => failed.destroy(error as Error));
      return failed;
    }
  }
}

function listenUnguarded(path: string, serve: Serve): Disposable {
  // The error listener stays, because a later failure to accept a connection must not crash the agent.
  const server = createServer({ allowHalfOpen: true }, serve).on("error", () => undefined);
  if (!server.listen(path).unref().listening) throw new Error("the system has refused the socket");
  return { [Symbol.dispose]: () => void server.close() };
}

class GuardedSockets {
  readonly #calls: SocketCalls;
  readonly #quarantine: Quarantine;

  constructor(calls: SocketCalls) {
    this.#calls = calls;
    this.#quarantine = new Quarantine(calls);
  }

  connect(path: string): TaskConnection {
    return new GuardedConnection(this.#open("connect", path), this.#calls, this.#quarantine, { allowHalfOpen: false });
  }

  listen(path: string, serve: Serve): Disposable {
    const listener = this.#open("listen", path);
    let isOpen = true;
    const ready = (): void => {
      const mayGoOn = isOpen && this.#accept(listener, serve);
      if (!isOpen) return;
      watch.waitFor({ readable: mayGoOn });
      if (!mayGoOn) setTimeout(ready, ACCEPT_RETRY_MS).unref();
    };
    const watch = this.#calls.watch(listener, ready, { keepsRunning: false });
    watch.waitFor({ readable: true });
    const close = (): void => {
      if (!isOpen) return;
      isOpen = false;
      watch.close();
      this.#quarantine.closeListener(listener);
    };
    return { [Symbol.dispose]: close };
  }

  /** Returns false if the listener has to pause. */
  #accept(listener: number, serve: Serve): boolean {
    if (this.#quarantine.isActive) return false;
    const socket = this.#calls.accept(listener);
    if (socket < 0) return socket === WOULD_BLOCK;
    serve(new GuardedConnection(socket, this.#calls, this.#quarantine, { allowHalfOpen: true }));
    return true;
  }

  #open(role: "listen" | "connect", path: string): number {
    // A task that restarts during a quarantine still gets its listeners, which accept connections afterwards.
    if (role === "listen" ? this.#quarantine.isFull : this.#quarantine.isActive)
      throw new Error("an earlier socket of the task is not yet closed, because it may hold a file descriptor");
    const socket = this.#calls.create();
    if (socket < 0) throw systemError("socket", socket);
    this.#calls.refuseDescriptors(socket);
    const result = this.#calls[role](socket, path);
    if (result === 0) return socket;
    this.#calls.close(socket);
    throw systemError(role, result);
  }
}
