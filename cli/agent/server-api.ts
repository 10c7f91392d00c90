import { type IncomingMessage, request } from "node:http";
import { Duplex } from "node:stream";
import { err, ok, type Result } from "#core/base";
import type { ApiAnswer, ReadApi } from "#client/template";

const HAS_ROOM = Symbol("the reader of a socket has room for more data");

/** Reads from the HTTP API of a server. `connect` returns undefined if there is no server. */
export function apiReader(connect: () => Duplex | undefined): ReadApi {
  return async (path, bytesMax, signal, nodeCredentials, body) => {
    const socket = connect();
    if (!socket) return err("no_path", "no server is known");
    return send(socket, { path, node: nodeCredentials, body }, bytesMax, signal).finally(() => socket.destroy());
  };
}

/** Connects to the HTTP server of this process. Connections with the same `remoteAddress` share their limits. */
export function connectInProcess(server: { connected(socket: Duplex): void }, remoteAddress = ""): Duplex {
  const near: Duplex = socketTo(() => far);
  const far: Duplex = socketTo(() => near);
  server.connected(Object.assign(far, { remoteAddress }));
  return near;
}

/**
 * Creates one end of an in-memory connection. A write waits for the reader, because a large response would otherwise
 * pile up in memory if a task does not read it.
 */
function socketTo(peer: () => Duplex): Duplex {
  const deliver = (chunk: Buffer | null, done: () => void): void =>
    void setImmediate(() => {
      if (peer().destroyed || peer().push(chunk) || chunk === null) done();
      else peer().once(HAS_ROOM, done);
    });
  const socket: Duplex = new Duplex({
    read: () => void socket.emit(HAS_ROOM),
    write: (chunk: Buffer, _, done) => deliver(chunk, done),
    final: (done) => deliver(null, done),
    destroy: (error, done) => deliver(null, () => done(error)),
  });
  return socket.once("close", () => socket.emit(HAS_ROOM));
}

function send(
  socket: Duplex,
  { path, node, body }: { readonly path: string; readonly node: string | undefined; readonly body: string | undefined },
  bytesMax: number,
  signal: AbortSignal,
): Promise<Result<ApiAnswer>> {
  return new Promise((resolve) => {
    const fail = (error: Error): void => resolve(err("unavailable", error.message));
    const headers = { host: "localhost", connection: "close", ...(node !== undefined && { "x-drover-node": node }) };
    const method = body === undefined ? "GET" : "POST";
    const sent = request({ createConnection: () => socket, method, path, headers, signal }, (answer) => {
      const index = Number(answer.headers["x-nomad-index"] ?? 0);
      let text = "";
      answer.setEncoding("utf8");
      answer.on("error", fail);
      answer.on("data", (chunk: string) => {
        text += chunk;
        if (text.length > bytesMax) answer.destroy(new Error("the answer is too long"));
      });
      answer.on("end", () => resolve(resultOf(answer, text, index)));
    });
    sent.on("error", fail);
    sent.end(body);
  });
}

/**
 * Converts a response to a result. Status 404 comes with an index if the object is missing, and without one if the
 * server does not know the route.
 */
function resultOf({ statusCode: status, headers }: IncomingMessage, text: string, index: number): Result<ApiAnswer> {
  if (status === 404 && index > 0) return ok({ text: "null", index });
  const hint = headers["x-drover-hint"]?.toString();
  if (status === 403 && hint !== undefined) return err("denied", `${text}: ${hint}`);
  return status === 200 ? ok({ text, index }) : err("unavailable", text, { hint });
}
