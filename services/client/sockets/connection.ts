import { Duplex } from "node:stream";
import { systemError } from "#client/process";
import { type SocketCalls, type Watch, WOULD_BLOCK } from "./calls.ts";
import type { Quarantine } from "./quarantine.ts";

/** A stream with the idle timeout of Node's `Socket`. */
export interface TaskConnection extends Duplex {
  setTimeout(idleMs: number): this;
}

type Done = (error?: Error | null) => void;

/** A connected socket that ends with an error when the peer sends a descriptor. */
export class GuardedConnection extends Duplex implements TaskConnection {
  readonly #socket: number;
  readonly #calls: SocketCalls;
  readonly #quarantine: Quarantine;
  readonly #watch: Watch;
  #wantsInput = false;
  #output: { readonly bytes: Buffer; readonly done: Done } | undefined;
  #idle: NodeJS.Timeout | undefined;

  constructor(socket: number, calls: SocketCalls, quarantine: Quarantine, options: { allowHalfOpen: boolean }) {
    super(options);
    this.#socket = socket;
    this.#calls = calls;
    this.#quarantine = quarantine;
    this.#watch = calls.watch(socket, () => this.#ready(), { keepsRunning: true });
  }

  setTimeout(idleMs: number): this {
    clearTimeout(this.#idle);
    this.#idle = idleMs > 0 && !this.destroyed ? setTimeout(() => this.emit("timeout"), idleMs).unref() : undefined;
    return this;
  }

  /** Without this method, Node's HTTP server would leave a connection half open after its last response. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    this.#wantsInput = true;
    this.#wait();
  }

  override _writev(parts: { chunk: Buffer }[], done: Done): void {
    this.#send(Buffer.concat(parts.map(({ chunk }) => chunk)), done);
  }

  override _final(done: Done): void {
    this.#calls.endOutput(this.#socket);
    done();
  }

  override _destroy(error: Error | null, done: Done): void {
    this.setTimeout(0);
    this.#watch.close();
    this.#quarantine.closeConnection(this.#socket);
    done(error);
    this.#output?.done(error ?? new Error("the connection has been closed"));
  }

  #ready(): void {
    if (this.#wantsInput && !this.destroyed) this.#receive();
    if (this.#output && !this.destroyed) this.#send(this.#output.bytes, this.#output.done);
    this.#wait();
  }

  #receive(): void {
    const received = this.#calls.receive(this.#socket);
    if (received === WOULD_BLOCK) return;
    this.#wantsInput = false;
    this.#idle?.refresh();
    if (received === 0) this.push(null);
    else if (received === "descriptor") this.destroy(new Error("the task has sent a file descriptor"));
    else if (typeof received === "number") this.destroy(systemError("read", received));
    else this.push(received);
  }

  #send(bytes: Buffer, done: Done): void {
    const result = this.#calls.send(this.#socket, bytes);
    const sent = result === WOULD_BLOCK ? 0 : result;
    this.#output = undefined;
    if (sent < 0) return done(systemError("write", sent));
    if (sent > 0) this.#idle?.refresh();
    if (sent === bytes.length) return done();
    this.#output = { bytes: bytes.subarray(sent), done };
    this.#wait();
  }

  #wait(): void {
    if (!this.destroyed) this.#watch.waitFor({ readable: this.#wantsInput, writable: this.#output !== undefined });
  }
}
