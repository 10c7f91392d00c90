import { type ServerResponse, STATUS_CODES } from "node:http";
import { type Duplex, Readable } from "node:stream";
import { TOO_MANY_PIECES } from "#core/api";
import type { Outgoing } from "./respond.ts";
import { ANSWER_PART_BYTES, partsOfAnswer } from "./slow-readers.ts";

const NO_CONTENT = 204;
/** The refusals of requests that cannot be read, by the code of the error. */
const refusals: ReadonlyMap<string | undefined, readonly [status: number, reason: string]> = new Map([
  ["ERR_HTTP_REQUEST_TIMEOUT", [408, "this request did not arrive in time"]],
  ["HPE_HEADER_OVERFLOW", [431, "the address and the headers of this request are too long"]],
  [TOO_MANY_PIECES, [400, "the body of this request has too many tiny chunks; send it in larger ones"]],
]);

/** Whether an answer is written in one piece. */
export function isShort({ body }: Outgoing): boolean {
  return Buffer.isBuffer(body) && body.length <= ANSWER_PART_BYTES;
}

/** Writes an answer as fast as the caller reads it. It rejects if the source of the body fails. */
export function send(outgoing: Outgoing, response: ServerResponse): Promise<void> | undefined {
  const { status, headers, body } = outgoing;
  response.statusCode = status;
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
  const isWhole = Buffer.isBuffer(body);
  if (isWhole && status !== NO_CONTENT) response.setHeader("Content-Length", body.length);
  if (isShort(outgoing)) return void response.end(body);
  const source = Readable.from(isWhole ? partsOfAnswer(body) : body, { objectMode: false });
  return new Promise((resolve, reject) => {
    const end = (): void => {
      resolve();
      source.destroy();
    };
    source.on("error", reject);
    if (response.destroyed) end();
    else source.pipe(response.once("close", end));
  });
}

/** Refuses a request that is too slow or not valid HTTP, and closes its connection. */
export function refuseMalformed({ code }: NodeJS.ErrnoException, socket: Duplex): void {
  const [status, reason] = refusals.get(code) ?? [400, "this request is not valid HTTP"];
  const head = `Connection: close\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: ${reason.length}`;
  if (socket.writable && !owesAnswer(socket))
    socket.write(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${head}\r\n\r\n${reason}`);
  socket.destroy();
}

/**
 * Whether an answer has begun, or a complete request waits for one. A refusal would then become a part of that answer,
 * or tell the caller that a request has failed although it takes effect.
 */
function owesAnswer(socket: Duplex): boolean {
  const response = Reflect.get(socket, "_httpMessage") as ServerResponse | null | undefined;
  return Boolean(response && (response.headersSent || response.req.complete));
}
