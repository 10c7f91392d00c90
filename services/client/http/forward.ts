import {
  createServer,
  IncomingMessage,
  request as httpRequest,
  type Server,
  type ServerResponse,
  STATUS_CODES,
} from "node:http";
import type { Duplex } from "node:stream";
import {
  FloodThrottle,
  forwardedHeaders,
  httpTimeouts,
  Pipelining,
  refusingFloods,
  upgradingOnlyWebSockets,
} from "#core/api";

export function createProxyServer(answer: (request: IncomingMessage, response: ServerResponse) => void): Server {
  const pipelining = new Pipelining();
  const throttle = new FloodThrottle(setImmediate);
  return createServer(
    {
      IncomingMessage: refusingFloods(upgradingOnlyWebSockets(class extends IncomingMessage {}), setImmediate),
      ...httpTimeouts,
    },
    (request, response) => pipelining.inTurn(request.socket, response, () => answer(request, response)),
  ).on("connection", (socket) => throttle.opened(socket));
}

/** Sends one request over `socket`, and passes its response back. */
export function forwardRequest(request: IncomingMessage, response: ServerResponse, socket: Duplex, path: string): void {
  const { method, headers } = request;
  const upstream = httpRequest({
    createConnection: () => socket,
    ...(method !== undefined && { method }),
    path,
    headers: forwardedHeaders(headers),
  });
  upstream.on("response", (answer) => {
    const kept = Object.entries(answer.headers).filter(([name]) => name !== "connection");
    response.writeHead(answer.statusCode ?? 502, Object.fromEntries(kept));
    answer.on("error", () => response.destroy());
    answer.pipe(response);
  });
  upstream.on("error", (error) => (response.headersSent ? response.destroy() : noPath(response, error.message)));
  response.once("close", () => {
    upstream.destroy();
    socket.destroy();
  });
  request.pipe(upstream);
}

/** Forwards a WebSocket upgrade request. After that, this agent only copies bytes in both directions. */
export function forwardUpgrade(request: IncomingMessage, caller: Duplex, head: Buffer, server: Duplex): void {
  const headers = { ...forwardedHeaders(request.headers), connection: "Upgrade", upgrade: "websocket" };
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  server.write(`${request.method} ${request.url} HTTP/1.1\r\n${lines.join("")}\r\n`, "latin1");
  if (head.length > 0) server.write(head);
  const hangUp = (): void => void caller.end(() => caller.destroy());
  server.on("error", hangUp).on("end", hangUp);
  caller.once("close", () => server.destroy());
  caller.pipe(server).pipe(caller, { end: false });
}

export function refuseUpgrade(caller: Duplex, status: number, message: string): void {
  const headers = `Connection: close\r\nContent-Type: text/plain\r\nContent-Length: ${Buffer.byteLength(message)}`;
  caller.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${headers}\r\n\r\n${message}`, () => caller.destroy());
}

export function noPath(response: ServerResponse, reason: string): void {
  refuse(response, 500, "No path to region", `this agent runs no server, and no other server answers: ${reason}`);
}

export function refuse(response: ServerResponse, status: number, message: string, hint: string): void {
  const headers = { "Content-Type": "text/plain; charset=utf-8", "X-Drover-Hint": hint.replace(/[^ -~]/g, " ").trim() };
  response.writeHead(status, headers).end(message);
}
