import { type IncomingMessage, type OutgoingHttpHeaders, request as httpRequest, type ServerResponse } from "node:http";
import { Duplex, pipeline } from "node:stream";
import { endpoints, forwardedHeaders, isDiagnosis } from "#core/api";
import { err, noLeader, ok, type Result } from "#core/base";
import { PART_BYTES } from "#core/rpc";
import type { HttpPorts } from "./ports.ts";
import { type ApiRequest, REQUEST_ID_HEADER } from "./request.ts";

/**
 * The header with the node ID of the agent that first received the request. Some endpoints use that node by default.
 * The value is empty if the agent runs no client.
 */
export const AGENT_NODE_HEADER = "x-drover-agent-node";
/** The maximum number of times that a read is sent to a leader. */
export const READ_ATTEMPTS_MAX = 3;

const OUTCOME_UNKNOWN = err("no_leader", "the leader did not answer; the request may or may not take effect", {
  hint: "look at the current state before you repeat the request",
});
const READ_UNANSWERED = err("no_leader", noLeader.failure.message, {
  hint: "the leader did not answer; repeat the request, or ask another server",
});

/** A request as it has arrived, and its response. */
export interface Exchange {
  readonly url: string;
  readonly incoming: IncomingMessage;
  readonly response: ServerResponse;
  readonly isWebSocket: boolean;
  /** Whether a majority has confirmed since the arrival of the request that this server leads. */
  readonly isConfirmed?: (() => boolean) | undefined;
  /** A successful answer from another server is held back until this resolves. */
  readonly beforeSuccess?: () => Promise<void>;
}

/** Whether a request may change something, so that it must not be sent twice. */
export function hasEffect({ endpoint, method }: Pick<ApiRequest, "endpoint" | "method">): boolean {
  const { kind } = endpoints[endpoint];
  return kind === "write" || kind === "websocket" || (kind === "local" && method !== "GET");
}

/** Whether only the leader can answer a request, because it needs the newest state or the stream of a node. */
export function needsLeader({ endpoint, options, query }: ApiRequest): boolean {
  if (isDiagnosis(endpoint)) return Boolean(query("node_id"));
  const { kind, path } = endpoints[endpoint];
  if (path.startsWith("/v1/client/") || endpoint === "allocation.checks.short") return true;
  if (kind === "local" || path.startsWith("/v1/agent/")) return false;
  return kind === "write" || kind === "websocket" || !options.allowStale;
}

/**
 * Forwards a request to the leader. Resolves with "here" if this server is the leader, and otherwise as soon as the
 * leader's answer begins.
 */
export async function bringToLeader(
  request: ApiRequest,
  exchange: Exchange,
  { route }: HttpPorts,
): Promise<Result<"here" | "forwarded">> {
  const attempts = hasEffect(request) ? 1 : READ_ATTEMPTS_MAX;
  for (let attempt = 0; attempt < attempts; attempt++) {
    const reached = await route.reach("http", request.address, () => !request.cancellation.isCancelled);
    if (!reached.ok) return reached;
    if (reached.value === "here") return ok("here");
    if ((await forward(request, exchange, socketOn(reached.value))) !== undefined) return ok("forwarded");
  }
  return hasEffect(request) ? OUTCOME_UNKNOWN : READ_UNANSWERED;
}

/**
 * Sends a request to another server and copies the answer back. Resolves with the status of the answer, or with
 * undefined if the connection ends before the answer begins.
 */
export function forward(request: ApiRequest, exchange: Exchange, server: Duplex): Promise<number | undefined> {
  const { url: path, incoming, response } = exchange;
  const { method, cancellation, bodyBytes } = request;
  return new Promise((resolve) => {
    const headers = headersOf(request, exchange);
    const sent = httpRequest({ createConnection: () => server, method, path, headers, signal: cancellation.signal });
    const hangUp = (): void => void server.destroy();
    response.once("close", hangUp);
    sent.on("error", () => {
      response.off("close", hangUp);
      server.destroy();
      resolve(undefined);
    });
    sent.once("response", (answer) => {
      const held = answer.statusCode === 200 ? exchange.beforeSuccess?.() : undefined;
      if (held) void held.then(() => copyAnswer(answer, response));
      else copyAnswer(answer, response);
      resolve(answer.statusCode ?? 502);
    });
    sent.once("upgrade", (answer, _socket, head) => {
      copyWebSocket(answer, head, server, incoming.socket);
      resolve(101);
    });
    // If the server refuses an upload early, the rest is discarded, so that the caller gets to read the answer.
    if (request.upload) request.upload.pipe(sent).once("close", () => incoming.unpipe().resume());
    else sent.end(bodyBytes);
  });
}

function headersOf(
  { bodyBytes, upload, requestId, agentNodeId = "" }: ApiRequest,
  exchange: Exchange,
): OutgoingHttpHeaders {
  const headers = forwardedHeaders(exchange.incoming.headers);
  // These headers concern only the connection from the caller to this server.
  delete headers["transfer-encoding"];
  delete headers["expect"];
  return {
    ...headers,
    ...(exchange.isWebSocket && { connection: "Upgrade", upgrade: "websocket" }),
    ...(!upload && { "content-length": bodyBytes.length }),
    ...(requestId !== undefined && { [REQUEST_ID_HEADER]: requestId }),
    [AGENT_NODE_HEADER]: agentNodeId,
  };
}

function copyAnswer(answer: IncomingMessage, response: ServerResponse): void {
  const { connection: _connection, "transfer-encoding": _encoding, ...headers } = answer.headers;
  response.writeHead(answer.statusCode ?? 502, headers);
  // Raise the listener limit. The `close` listeners of the pipeline and of the server together exceed the default, and
  // Node would warn of a leak.
  pipeline(answer, response.setMaxListeners(2 * response.getMaxListeners()), () => undefined);
}

function copyWebSocket({ headers }: IncomingMessage, head: Buffer, server: Duplex, caller: Duplex): void {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
  caller.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join("")}\r\n`, "latin1");
  caller.write(head);
  const hangUp = (): void => void caller.end(() => caller.destroy());
  server.once("end", hangUp).once("close", hangUp);
  caller.once("close", () => server.destroy());
  caller.pipe(server).pipe(caller, { end: false });
}

/** Wraps a stream of messages as a stream of bytes. Long writes are split, because the size of a message is limited. */
export function socketOn(relay: Duplex): Duplex {
  const socket = new Duplex({
    read: () => void relay.resume(),
    write(bytes: Buffer, _encoding, done) {
      let rest = bytes;
      for (; rest.length > PART_BYTES; rest = rest.subarray(PART_BYTES)) relay.write(rest.subarray(0, PART_BYTES));
      if (rest.length === 0) done();
      else relay.write(rest, () => done());
    },
    final(done) {
      relay.end();
      done();
    },
    destroy(error, done) {
      relay.destroy();
      done(error);
    },
  });
  relay.on("data", (bytes: Buffer) => socket.push(bytes) || relay.pause());
  relay.once("end", () => socket.push(null));
  relay.once("close", () => relay.readableEnded || socket.destroy());
  return socket.on("error", () => undefined);
}
