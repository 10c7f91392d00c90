import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { WebSocket } from "ws";

export type Credentials = Readonly<Record<string, string>>;

export interface Call {
  readonly method: string;
  readonly path: string;
  readonly body?: string | undefined;
}

export interface Answer {
  readonly status: number;
  readonly text: string;
}

export const TOKEN_HEADER = "x-nomad-token";
export const withToken = (token: string): Credentials => ({ [TOKEN_HEADER]: token });

/**
 * A client for the HTTP API of one agent. It avoids `fetch`, with which the test would use several times as much CPU as
 * the agent.
 */
export class Api {
  readonly #port: number;
  readonly #connections: Agent;

  /** With `socketPath`, the requests go to that Unix socket instead of the port. */
  constructor(port: number, socket: { readonly socketPath?: string } = {}) {
    this.#connections = new Agent({ keepAlive: true, maxSockets: 16, ...socket });
    this.#port = port;
  }

  /**
   * Sends a request. Besides the HTTP methods, it accepts three of its own. `WS` opens a WebSocket. `HANDSHAKE` opens a
   * WebSocket and sends the token in the first message. `STREAM` reads only the beginning of an endless response.
   */
  async send(call: Call, credentials: Credentials): Promise<Answer> {
    if (call.method === "WS" || call.method === "HANDSHAKE") return answerOf(this.socket(call, credentials));
    if (call.method === "STREAM") return readBeginning(await this.open({ ...call, method: "GET" }, credentials));
    return read(await this.open(call, credentials));
  }

  get(path: string, credentials: Credentials): Promise<Answer> {
    return this.send({ method: "GET", path }, credentials);
  }

  open({ method, path, body = "" }: Call, credentials: Credentials): Promise<IncomingMessage> {
    const headers = { ...credentials, "content-length": Buffer.byteLength(body) };
    const options = { host: "127.0.0.1", port: this.#port, agent: this.#connections, method, path, headers };
    return new Promise((resolve, reject) => void request(options, resolve).on("error", reject).end(body));
  }

  socket({ method, path }: Call, credentials: Credentials): WebSocket {
    const url = `ws://127.0.0.1:${this.#port}${path}`;
    if (method === "WS") return new WebSocket(url, { headers: credentials, agent: this.#connections });
    const { [TOKEN_HEADER]: token = "", ...headers } = credentials;
    const socket = new WebSocket(`${url}&ws_handshake=true`, { headers, agent: this.#connections });
    return socket.once("open", () => socket.send(JSON.stringify({ version: 1, auth_token: token })));
  }

  close(): void {
    this.#connections.destroy();
  }
}

async function read(response: IncomingMessage): Promise<Answer> {
  let text = "";
  await once(
    response.setEncoding("utf8").on("data", (part: string) => (text += part)),
    "end",
  );
  return { status: response.statusCode ?? 0, text };
}

async function readBeginning(response: IncomingMessage): Promise<Answer> {
  if (response.statusCode !== 200) return read(response);
  for await (const part of response) return { status: 200, text: String(part) };
  return { status: 200, text: "" };
}

/** Translates the close reason of a WebSocket into an HTTP status. Any message from the command counts as a success. */
function answerOf(socket: WebSocket): Promise<Answer> {
  let text = "";
  return new Promise((resolve, reject) => {
    socket.on("error", reject).on("message", (bytes: Buffer) => (text += bytes.toString()));
    socket.on("unexpected-response", (sent, response) => resolve(read(response).finally(() => sent.destroy())));
    socket.on("close", (_code, bytes) => {
      const reason = bytes.toString();
      const status = /^(Permission denied|Unauthorized)/.test(reason)
        ? 403
        : reason.startsWith("Unknown allocation")
          ? 404
          : 500;
      resolve(/"(stdout|stderr|exited)"/.test(text) ? { status: 200, text } : { status, text: reason });
    });
  });
}
