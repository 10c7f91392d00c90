import { constants } from "node:buffer";
import { Agent, type ClientRequest, type IncomingMessage, request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { TLSSocket } from "node:tls";
import type { WebSocket } from "ws";
import { type ApiRequest, type ApiResponse, type ApiTransport, failureOfResponse } from "#core/api";
import { err, failureOf, ok, type Result } from "#core/base";
import { Interruption, isWrite } from "./interruption.ts";
import { defaultPatience, type Patience, silenceAllowed } from "./patience.ts";
import { loadTls, tlsHint, type TlsOptions, type TlsSettings } from "./tls.ts";
import { connectToSocket } from "./unix-socket.ts";

const CONNECT_TIMEOUT_MS = 10_000;
/** The idle time before TCP sends keep-alive probes, which detect that the agent's machine has gone away. */
const KEEP_ALIVE_MS = 15_000;

export interface TransportOptions {
  readonly address: string;
  readonly token: string;
  readonly tls?: TlsSettings;
  readonly patience?: Patience;
  /** Limits the answers that `send` holds in memory. The default is the length of the longest possible string. */
  readonly answerBytesMax?: number;
  /** Once this aborts, nothing more is sent and no read is awaited. Streams obey only their own signals. */
  readonly interrupt?: AbortSignal | undefined;
}

export interface RequestExtras {
  readonly headers?: Readonly<Record<string, string>>;
  /** A body that is too large to hold in memory. */
  readonly upload?: Readable;
}

type Request = ApiRequest & RequestExtras;

/** Sends requests over HTTP, HTTPS or a Unix socket. */
export class HttpTransport implements ApiTransport {
  readonly #address: string;
  readonly #token: string;
  readonly #patience: Patience;
  readonly #answerBytesMax: number;
  readonly #tls: Result<TlsOptions>;
  readonly #interruption: Interruption;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 4 });

  constructor({ address, token, patience, answerBytesMax, interrupt, tls = {} }: TransportOptions) {
    this.#interruption = new Interruption(interrupt);
    this.#tls = /^https:/i.test(address) ? loadTls(tls) : ok({});
    this.#patience = patience ?? defaultPatience;
    this.#answerBytesMax = answerBytesMax ?? constants.MAX_STRING_LENGTH;
    this.#address = address.replace(/\/$/, "");
    this.#token = token;
  }

  async send(request: Request): Promise<Result<ApiResponse>> {
    if (this.#interruption.refusal) return this.#interruption.refusal;
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    const answer = await this.#exchange(request, undefined, (chunk, message) => {
      bytes += chunk.length;
      if (bytes <= this.#answerBytesMax) chunks.push(chunk);
      else message.destroy(new Error("the answer is too long"));
    });
    if (bytes > this.#answerBytesMax)
      return err("invalid", `the answer to ${request.path} is longer than ${this.#answerBytesMax} bytes`, {
        hint: "check that the address belongs to an agent",
      });
    return answer.ok ? ok(responseOf(answer.value, Buffer.concat(chunks).toString("utf8"))) : answer;
  }

  /**
   * Passes the body to `onChunk` while it arrives. If the response is an error, the body is returned instead. Aborting ends
   * the response and is not an error, even if nothing has arrived yet.
   */
  async stream(path: string, signal: AbortSignal, onChunk: (bytes: Uint8Array) => void): Promise<Result<ApiResponse>> {
    const refused: Uint8Array[] = [];
    let isError = false;
    const answer = await this.#exchange({ method: "GET", path }, signal, (chunk, message) => {
      isError = (message.statusCode ?? 0) >= 400;
      if (isError) refused.push(chunk);
      else onChunk(chunk);
    });
    if (!answer.ok && signal.aborted) return ok({ status: 0, header: () => undefined, body: "" });
    return answer.ok ? ok(responseOf(answer.value, Buffer.concat(refused).toString("utf8"))) : answer;
  }

  async openSocket(path: string): Promise<Result<WebSocket>> {
    const target = this.#target(path);
    if (!target.ok) return target;
    const { WebSocket } = await import("ws");
    if (this.#interruption.refusal) return this.#interruption.refusal;
    const url = (this.#unix ? "ws://localhost" : this.#address) + path;
    const headers = this.#token === "" ? {} : { "X-Nomad-Token": this.#token };
    const socket = new WebSocket(url, {
      ...this.#unix,
      ...(this.#tls.ok && this.#tls.value),
      headers,
      handshakeTimeout: this.#patience.silenceMs,
    });
    return new Promise((resolve) => {
      const interrupt = (refusal: Result<never>): void => {
        resolve(refusal);
        socket.terminate();
      };
      // The handshake alone can start a command in a task.
      const unwatch = this.#interruption.watch({ hasWritten: () => true, interrupt });
      socket.once("open", unwatch).once("close", unwatch);
      const refused = async (message: IncomingMessage): Promise<void> => {
        resolve({ ok: false, failure: failureOfResponse(responseOf(message, await text(message).catch(() => ""))) });
        socket.terminate();
      };
      socket.on("error", (error) => resolve(this.#unreachable({ method: "GET", path }, error)));
      socket.once("unexpected-response", (_request, message) => void refused(message));
      socket.once("open", () => {
        socket.pause();
        resolve(ok(socket));
      });
    });
  }

  close(): void {
    this.#agent.destroy();
  }

  #exchange(
    request: Request,
    signal: AbortSignal | undefined,
    onChunk: (chunk: Uint8Array, message: IncomingMessage) => void,
  ): Promise<Result<IncomingMessage>> {
    const target = this.#target(request.path);
    if (!target.ok) return Promise.resolve(target);
    const { start, options } = target.value;
    const headers = {
      ...(this.#token !== "" && { "X-Nomad-Token": this.#token }),
      ...(request.body !== undefined && { "Content-Type": "application/json" }),
      // Node does not add this header to a DELETE request. Without it, the agent would read the body as the next
      // request.
      ...(request.body !== undefined && { "Content-Length": Buffer.byteLength(request.body) }),
      ...request.headers,
    };
    return new Promise((resolve) => {
      const failed = (error: Error): void => resolve(this.#unreachable(request, error));
      // A request with a signal is a stream. It gets its own connection, because it would otherwise tie up one of the
      // few pooled connections for a long time. It avoids Node's global pool too, because a socket that is aborted on
      // its way back into a pool emits an error that nobody listens for.
      const pool = options.isPlain ? this.#agent : undefined;
      const agent = signal && !this.#unix ? false : pool;
      const call = start(
        { ...options, method: request.method, headers, agent, signal, timeout: CONNECT_TIMEOUT_MS },
        (message) => {
          message.on("data", (chunk: Buffer) => onChunk(chunk, message));
          message.on("end", () => resolve(ok(message)));
          message.on("error", (error) => (signal?.aborted ? resolve(ok(message)) : failed(error)));
        },
      );
      call.on("error", failed);
      if (!signal) this.#watch(request, call, resolve);
      call.on("socket", (socket) => limitSilence(socket, silenceAllowed(request.path, this.#patience)));
      call.on("timeout", () => call.destroy(new SilentAgent(call.socket)));
      if (request.upload) request.upload.on("error", (error) => call.destroy(error)).pipe(call);
      else call.end(request.body);
    });
  }

  /** A write that has been sent outlasts an interrupt, because its answer may hold the only copy of a secret. */
  #watch(request: Request, call: ClientRequest, giveUp: (refusal: Result<never>) => void): void {
    let hasWritten = false;
    call.once("socket", (socket) => whenWritable(socket, () => (hasWritten = isWrite(request))));
    const interrupt = (refusal: Result<never>): void => {
      if (hasWritten) return;
      giveUp(refusal);
      call.destroy();
    };
    call.once("close", this.#interruption.watch({ hasWritten: () => hasWritten, interrupt }));
  }

  get #unix(): { readonly createConnection: () => Socket } | undefined {
    if (!this.#address.startsWith("unix://")) return undefined;
    return { createConnection: () => connectToSocket(this.#address.slice("unix://".length)) };
  }

  #target(
    path: string,
  ): Result<{ start: typeof httpRequest; options: { isPlain: boolean } & Record<string, unknown> }> {
    if (/[^\t -~]/.test(this.#token))
      return err("invalid", "the token contains a line break or another invalid character", {
        hint: "set -token, DROVER_TOKEN or NOMAD_TOKEN to only the Secret ID",
      });
    if (this.#unix) return ok({ start: httpRequest, options: { ...this.#unix, isPlain: false, path } });
    const url = URL.canParse(this.#address) ? new URL(this.#address) : undefined;
    if (url?.protocol !== "http:" && url?.protocol !== "https:") {
      return err("invalid", `Get "${path}": unsupported protocol scheme "${url?.protocol.slice(0, -1) ?? ""}"`, {
        field: "-address",
        hint: "an address looks like http://127.0.0.1:4646",
      });
    }
    const isPlain = url.protocol === "http:";
    if (!this.#tls.ok) return this.#tls;
    const options = {
      ...this.#tls.value,
      isPlain,
      host: url.hostname.replace(/^\[|\]$/g, ""),
      port: url.port || (isPlain ? 80 : 443),
      path: url.pathname.replace(/\/$/, "") + path,
    };
    return ok({ start: isPlain ? httpRequest : (httpsRequest as typeof httpRequest), options });
  }

  /** Describes the error in the words of Nomad's API client, because scripts match on that wording. */
  #unreachable(request: ApiRequest, error: Error): Result<never> {
    const method = request.method.charAt(0) + request.method.slice(1).toLowerCase();
    const host = URL.canParse(this.#address) ? new URL(this.#address).host : this.#address;
    const refused = (error as NodeJS.ErrnoException).code === "ECONNREFUSED";
    const reason = hasBrokenOff(error) ? "the answer broke off" : error.message;
    const cause = refused ? `dial tcp ${host}: connect: connection refused` : reason;
    return err("unavailable", `${method} "${this.#address}${request.path}": ${cause}`, {
      cause: failureOf(error),
      hint: uncertainHint(request, error, this.#address) ?? hintFor(error, this.#address),
    });
  }
}

const UNCERTAIN_HINT =
  "the request may still take effect: check that before you repeat it, and look at the log of the agent";

/** Returns a warning if a request that changes something may have arrived, so that only its answer is missing. */
function uncertainHint({ method }: ApiRequest, error: NodeJS.ErrnoException, address: string): string | undefined {
  if (method === "GET") return undefined;
  if (hasBrokenOff(error) || (error instanceof SilentAgent && error.isConnected)) return UNCERTAIN_HINT;
  if (error.code !== "ECONNRESET") return undefined;
  // An agent that dies resets the connection, and so does one that expects TLS or a client certificate.
  return [UNCERTAIN_HINT, tlsHint(error, address)].filter(Boolean).join("; ");
}

/** Whether the connection ended in the middle of an answer. Node tells this from other resets only by the message. */
function hasBrokenOff({ message }: Error): boolean {
  return message === "aborted";
}

function hintFor(error: Error, address: string): string | undefined {
  const { code } = error as NodeJS.ErrnoException;
  if (code === "ECONNREFUSED")
    return "is the agent running? `drover agent -config FILE` starts yours, and `drover agent -dev` a temporary one; -address or DROVER_ADDR says where it is";
  // OpenSSL reports an answer in plain HTTP as a TLS record of an unknown version.
  if (code === "EPROTO" && error.message.includes("wrong version number"))
    return `the agent does not use TLS: try ${address.replace(/^https/i, "http")}`;
  if (code === "HPE_INVALID_CONSTANT")
    return "this port does not speak HTTP and may be the RPC port; -address needs the HTTP port, 4646 by default";
  if (error instanceof SilentAgent)
    return "the agent may be stopped or overloaded: look at its log, or name another one with -address";
  if (hasBrokenOff(error))
    return "the agent, or the node that it was reading from, has stopped or lost its connection; try again";
  return tlsHint(error, address);
}

class SilentAgent extends Error {
  readonly isConnected: boolean;

  constructor(socket: Socket | null) {
    const seconds = (socket?.timeout ?? CONNECT_TIMEOUT_MS) / 1000;
    const isConnected = socket !== null && !socket.connecting;
    super(
      isConnected
        ? `the agent accepted the connection, but has not answered for ${seconds} s`
        : `no connection within ${seconds} s`,
    );
    this.isConnected = isConnected;
  }
}

/** Limits how long a connection may be silent once it is established. A value of 0 sets no limit. */
function limitSilence(socket: Socket, silenceMs: number): void {
  const begin = (): void => {
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    socket.setTimeout(silenceMs);
  };
  if (socket.connecting) socket.once("connect", begin);
  else begin();
}

function whenWritable(socket: Socket, then: () => void): void {
  if (socket.connecting) socket.once(socket instanceof TLSSocket ? "secureConnect" : "connect", then);
  else then();
}

function responseOf(message: IncomingMessage, body: string): ApiResponse {
  const header = (name: string): string | undefined => {
    const value = message.headers[name.toLowerCase()];
    return Array.isArray(value) ? value[0] : value;
  };
  return { status: message.statusCode ?? 0, header, body };
}
