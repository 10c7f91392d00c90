import { CHANNEL_HEARTBEAT_MS, CHANNEL_ID_BYTES, CHANNEL_PATH, type ChannelMessage } from "#core/api";
import { err, ok, type Result } from "#core/base";
import type { Request, Response } from "./messages.ts";

/** A connection on which nothing arrives for this long counts as broken. */
const SILENCE_MS = 2.5 * CHANNEL_HEARTBEAT_MS;
const RECONNECT_MS = 1000;

const UNREACHABLE = err("unavailable", "The agent does not answer.", {
  hint: "Check that it runs, and that any proxy in front of it passes WebSockets on.",
});

export interface StreamedResponse extends Omit<Response, "body"> {
  readonly body: ReadableStream<string>;
}

interface Exchange {
  readonly begin: (response: Result<StreamedResponse>) => void;
  readonly release: () => void;
  body?: ReadableStreamDefaultController<BufferSource>;
}

export function webSocketUrl(path: string): string {
  return `${location.origin.replace(/^http/, "ws")}${path}`;
}

/** Sends requests through the agent's channel. After a failure, it connects again when it is next used. */
export class Channel {
  readonly #report: (isConnected: boolean) => void;
  readonly #exchanges = new Map<number, Exchange>();
  #socket: Promise<WebSocket | undefined> | undefined;
  #lastId = 0;

  constructor(report: (isConnected: boolean) => void) {
    this.#report = report;
  }

  /** Connects before the first request, while the page is still loading. */
  prepare(): void {
    this.#socket ??= this.#connect();
  }

  async read(request: Request, signal: AbortSignal): Promise<Result<Response>> {
    const opened = await this.open(request, signal);
    if (!opened.ok) return opened;
    let body = "";
    const isComplete = await readParts(opened.value.body, (part) => (body += part));
    return isComplete ? ok({ ...opened.value, body }) : err("unavailable", "The answer was cut off.");
  }

  async open(request: Request, signal: AbortSignal): Promise<Result<StreamedResponse>> {
    const socket = await (this.#socket ??= this.#connect());
    if (socket?.readyState !== WebSocket.OPEN || signal.aborted) return UNREACHABLE;
    const id = ++this.#lastId;
    const cancel = (): void => {
      if (this.#exchanges.has(id)) socket.send(JSON.stringify({ id }));
      this.#end(id, false);
    };
    signal.addEventListener("abort", cancel);
    const release = (): void => signal.removeEventListener("abort", cancel);
    socket.send(JSON.stringify({ ...request, id }));
    return new Promise((begin) => this.#exchanges.set(id, { begin, release }));
  }

  #connect(): Promise<WebSocket | undefined> {
    return new Promise((resolve) => {
      const socket = new WebSocket(webSocketUrl(CHANNEL_PATH));
      const attempt = new AbortController();
      const lose = (): void => {
        attempt.abort();
        clearTimeout(silence);
        socket.close();
        resolve(undefined);
        this.#report(false);
        for (const id of this.#exchanges.keys()) this.#end(id, false);
        setTimeout(() => (this.#socket = undefined), RECONNECT_MS);
      };
      let silence = setTimeout(lose, SILENCE_MS);
      const receive = ({ data }: MessageEvent<string | ArrayBuffer>): void => {
        clearTimeout(silence);
        silence = setTimeout(lose, SILENCE_MS);
        this.#received(data);
      };
      const open = (): void => {
        resolve(socket);
        this.#report(true);
      };
      socket.binaryType = "arraybuffer";
      socket.addEventListener("open", open, attempt);
      socket.addEventListener("message", receive, attempt);
      socket.addEventListener("close", lose, attempt);
    });
  }

  #received(data: string | ArrayBuffer): void {
    if (typeof data !== "string")
      return this.#exchanges
        .get(new DataView(data).getUint32(0))
        ?.body?.enqueue(new Uint8Array(data, CHANNEL_ID_BYTES));
    const { id = 0, status = 0, headers: sent = {}, end } = JSON.parse(data) as ChannelMessage;
    const exchange = this.#exchanges.get(id);
    if (!exchange || end) return this.#end(id, end === "complete");
    const headers = new Map(Object.entries(sent).map(([name, value]) => [name, String(value)]));
    const raw = new ReadableStream<BufferSource>({ start: (controller) => void (exchange.body = controller) });
    const bytes = headers.get("content-encoding") === "gzip" ? raw.pipeThrough(new DecompressionStream("gzip")) : raw;
    exchange.begin(ok({ status, headers, body: bytes.pipeThrough(new TextDecoderStream()) }));
  }

  #end(id: number, isComplete: boolean): void {
    const exchange = this.#exchanges.get(id);
    exchange?.release();
    this.#exchanges.delete(id);
    exchange?.begin(UNREACHABLE);
    if (isComplete) exchange?.body?.close();
    else exchange?.body?.error(new Error("the answer was cut off"));
  }
}

/** Passes each part of a body to `take`. Resolves with false if the body was cut off. */
export function readParts(body: ReadableStream<string>, take: (part: string) => unknown): Promise<boolean> {
  return body.pipeTo(new WritableStream({ write: (part) => void take(part) })).then(
    () => true,
    () => false,
  );
}
