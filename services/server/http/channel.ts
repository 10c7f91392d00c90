import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import type { Duplex } from "node:stream";
import type { WebSocket } from "ws";
import {
  CHANNEL_HEARTBEAT_MS,
  CHANNEL_ID_BYTES,
  CHANNEL_REQUESTS_MAX,
  type ChannelMessage,
  type ChannelRequest,
  routeOf,
} from "#core/api";
import { type Failure, failure, httpStatus, type TimerHandle, type Timers } from "#core/base";
import { parseJson } from "#core/wire";
import { closeWithFailure } from "./command-socket.ts";
import { hasEffect } from "./forward.ts";

/** A caller that answers none of this many pings counts as gone. */
const SILENT_PINGS_MAX = 3;
/** A caller is cut off if it keeps sending requests while this much waits to be sent to it. */
const UNSENT_BYTES_MAX = 16 * 1024 * 1024;
/** Short messages have a limit of their own, because each takes much more memory than its bytes. */
const UNSENT_MESSAGES_MAX = 4096;
const ID_MAX = 2 ** (8 * CHANNEL_ID_BYTES) - 1;

const MALFORMED = failure("bad_request", "a message needs an unused id, a method, a path and a token", {
  hint: "see the description of the channel in docs/ui.md",
});
const NOT_A_READ = failure("bad_request", "a channel carries only requests that change nothing", {
  hint: "send this one as an ordinary HTTP request",
});
const CROWDED = failure("too_many", `this channel has ${CHANNEL_REQUESTS_MAX} open requests`, {
  hint: "cancel some of them",
});

export interface ChannelPorts {
  /** Connects to the HTTP server of this agent, from the address of the caller. */
  readonly connect: () => Duplex;
  readonly timers: Timers;
}

/**
 * Carries many requests over one WebSocket. Each is sent to this agent as an ordinary HTTP request, so it is checked,
 * limited and forwarded like any other.
 */
export class Channel {
  readonly #socket: WebSocket;
  readonly #ports: ChannelPorts;
  readonly #open = new Map<number, AbortController>();
  #silentPings = 0;
  #unsentMessages = 0;
  #nextPing: TimerHandle | undefined;

  constructor(socket: WebSocket, ports: ChannelPorts) {
    this.#socket = socket;
    this.#ports = ports;
  }

  serve(): void {
    this.#socket
      .on("message", (bytes: Buffer) => this.#received(bytes.toString("utf8")))
      .on("pong", () => (this.#silentPings = 0))
      .on("error", () => undefined)
      .on("close", () => this.#stop());
    this.#ping();
  }

  #received(text: string): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    if (this.#socket.bufferedAmount > UNSENT_BYTES_MAX || this.#unsentMessages > UNSENT_MESSAGES_MAX)
      return this.#socket.terminate();
    const parsed = parseJson(text);
    const message = ((parsed.ok && parsed.value) || {}) as Partial<ChannelRequest>;
    if (isId(message.id) && message.path === undefined) return this.#cancel(message.id);
    if (!isRequest(message) || this.#open.has(message.id)) return closeWithFailure(this.#socket, MALFORMED);
    const { id, method, path } = message;
    const route = routeOf(method, path.split("?", 1)[0] ?? "");
    if (route.kind !== "endpoint" || hasEffect({ endpoint: route.name, method })) return this.#refuse(id, NOT_A_READ);
    if (this.#open.size >= CHANNEL_REQUESTS_MAX) return this.#refuse(id, CROWDED);
    void this.#relay(message);
  }

  async #relay(sent: ChannelRequest): Promise<void> {
    const [cancelled, connection] = [new AbortController(), this.#ports.connect()];
    this.#open.set(sent.id, cancelled);
    const end = await this.#exchange(sent, connection, cancelled.signal).then(
      () => "complete" as const,
      () => "broken" as const,
    );
    connection.destroy();
    if (cancelled.signal.aborted) return;
    this.#open.delete(sent.id);
    this.#tell({ id: sent.id, end });
  }

  async #exchange(sent: ChannelRequest, connection: Duplex, signal: AbortSignal): Promise<void> {
    const { id, method, path, token, body = "" } = sent;
    const headers = {
      host: "localhost",
      connection: "close",
      "accept-encoding": "gzip",
      "content-length": Buffer.byteLength(body),
      "x-nomad-token": token,
    };
    const outgoing = request({ createConnection: () => connection, method, path, headers, signal });
    outgoing.on("error", () => undefined).end(body);
    const [answer] = (await once(outgoing, "response")) as [IncomingMessage];
    this.#tell({ id, status: answer.statusCode ?? 502, headers: answer.headers });
    // Waiting for each part to be sent passes the pressure of a slow caller on to the source of the answer.
    for await (const part of answer as AsyncIterable<Buffer>)
      await new Promise((resolve) => this.#socket.send(partOf(id, part), resolve));
  }

  #cancel(id: number): void {
    this.#open.get(id)?.abort();
    this.#open.delete(id);
  }

  #refuse(id: number, { code, message, hint }: Failure): void {
    this.#tell({ id, status: httpStatus(code), headers: { "x-drover-hint": hint } });
    this.#socket.send(partOf(id, Buffer.from(message)));
    this.#tell({ id, end: "complete" });
  }

  #tell(message: ChannelMessage): void {
    this.#unsentMessages++;
    this.#socket.send(JSON.stringify(message), () => this.#unsentMessages--);
  }

  #ping(): void {
    if (++this.#silentPings > SILENT_PINGS_MAX) return this.#socket.terminate();
    this.#socket.ping();
    this.#tell({});
    this.#nextPing = this.#ports.timers.after(CHANNEL_HEARTBEAT_MS, () => this.#ping());
  }

  #stop(): void {
    this.#nextPing?.cancel();
    for (const id of this.#open.keys()) this.#cancel(id);
  }
}

function isId(id: unknown): id is number {
  return typeof id === "number" && Number.isInteger(id) && id >= 0 && id <= ID_MAX;
}

function isRequest(message: Partial<ChannelRequest>): message is ChannelRequest {
  const { id, method, path, token, body = "" } = message;
  const fits = (value: unknown, form: RegExp): boolean => typeof value === "string" && form.test(value);
  const isText = fits(method, /^[A-Z]+$/) && fits(path, /^\/v1\/[!-~]*$/) && fits(token, /^[ -~]*$/);
  return isId(id) && isText && typeof body === "string";
}

function partOf(id: number, bytes: Buffer): Buffer {
  const head = Buffer.alloc(CHANNEL_ID_BYTES);
  head.writeUInt32BE(id);
  return Buffer.concat([head, bytes]);
}
