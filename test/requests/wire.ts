import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Server } from "node:http";
import { Duplex } from "node:stream";

export interface WireAnswer {
  /** The status, or 0 if the connection has ended before an answer. */
  readonly status: number;
  readonly head: string;
  /** The body, unless it was sent in chunks or is incomplete. */
  readonly body: readonly Buffer[] | undefined;
}

/** Finds the HTTP server of an agent in this process by sending it a request. */
export async function serverAt(address: string): Promise<Server> {
  const servers: Server[] = [];
  const note = (message: unknown): void => void servers.push((message as { server: Server }).server);
  subscribe("http.server.request.start", note);
  await (await fetch(`${address}/v1/status/leader`)).text();
  unsubscribe("http.server.request.start", note);
  return servers[0] as Server;
}

/**
 * An in-memory connection to an HTTP server in this process. The server treats it as a socket, so it parses and writes
 * the same bytes as on a network, but no time is spent in the kernel.
 */
export class Wire extends Duplex {
  readonly remoteAddress: string;
  #settle: ((answer: WireAnswer) => void) | undefined;
  #head = "";
  #body: Buffer[] = [];
  /** The number of bytes that the body still lacks, or -1 if it is sent in chunks. */
  #missing = 0;
  #isHeadOnly = false;

  constructor(server: Server, remoteAddress: string) {
    super({ decodeStrings: false });
    this.remoteAddress = remoteAddress;
    this.on("error", () => undefined);
    server.emit("connection", this);
  }

  /** Sends a request and resolves with the answer. `head` is a Latin-1 string, with one character for each byte. */
  exchange(head: string, body: string): Promise<WireAnswer> {
    [this.#head, this.#body, this.#isHeadOnly] = ["", [], head.startsWith("HEAD ")];
    return new Promise((resolve) => {
      this.#settle = resolve;
      this.push(Buffer.from(head, "latin1"));
      if (body !== "") this.push(Buffer.from(body));
    });
  }

  override _read(): void {}

  override _write(chunk: string | Buffer, _encoding: string, done: () => void): void {
    done();
    this.#receive(chunk);
  }

  override _writev(chunks: { chunk: string | Buffer }[], done: () => void): void {
    done();
    for (const { chunk } of chunks) this.#receive(chunk);
  }

  override _final(done: () => void): void {
    done();
    this.destroy();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#finish(undefined);
    done(error);
  }

  /**
   * Parses what the server writes. It relies on Node.js writing the head of an answer, and the terminator of a chunked
   * body, as separate strings.
   */
  #receive(chunk: string | Buffer): void {
    if (this.#settle === undefined || chunk.length === 0) return;
    if (this.#head === "") this.#receiveHead(chunk.toString("latin1"));
    else if (this.#missing >= 0) this.#receiveBody(typeof chunk === "string" ? Buffer.from(chunk) : chunk);
    else if (typeof chunk === "string" && chunk.startsWith("0\r\n\r\n")) this.#finish(undefined);
  }

  #receiveHead(text: string): void {
    if (text.startsWith("HTTP/1.1 100")) return;
    const end = text.indexOf("\r\n\r\n") + 4;
    this.#head = text;
    const length = /content-length: (\d+)/i.exec(text)?.[1];
    const isEmpty = this.#isHeadOnly || text.startsWith("HTTP/1.1 204");
    this.#missing = isEmpty ? 0 : length === undefined ? -1 : Number(length);
    if (this.#missing === 0) this.#finish([]);
    else if (this.#missing > 0 && end < text.length) this.#receiveBody(Buffer.from(text.slice(end)));
    else if (text.endsWith("\r\n\r\n0\r\n\r\n")) this.#finish([]);
  }

  #receiveBody(bytes: Buffer): void {
    this.#body.push(bytes);
    this.#missing -= bytes.length;
    if (this.#missing <= 0) this.#finish(this.#body);
  }

  #finish(body: readonly Buffer[] | undefined): void {
    const settle = this.#settle;
    this.#settle = undefined;
    // As on a network, the answer arrives only after the server has completed its response. A request for a WebSocket
    // that came sooner would close the connection.
    if (settle) setImmediate(settle, { status: Number(this.#head.slice(9, 12)), head: this.#head, body });
  }
}
