import { type IncomingMessage, request as requestHttp } from "node:http";
import { connect, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { CheckAnswer, Probe } from "#core/discovery";
import { PacedSocket } from "#integrations/paced-socket";
import { socketAddress, unreached } from "./reason.ts";

type HttpProbe = Extract<Probe, { readonly kind: "http" }>;

/** The maximum number of bytes of a response body that are read and shown. */
const OUTPUT_BYTES_MAX = 3 * 1024;
const HEADER_BYTES_MAX = 16 * 1024;
/** The limit for everything that is read, including interim responses and the framing of chunks. */
const ANSWER_BYTES_MAX = 48 * 1024;
const INTERIM_RESPONSES_MAX = 5;
const OK = 200;
const FIRST_ERROR = 400;

/** Sends a request. Redirects are not followed, because they may lead to another machine. */
export async function askHttp(probe: HttpProbe, signal: AbortSignal): Promise<CheckAnswer> {
  try {
    const answer = await send(probe, signal);
    const statusCode = answer.statusCode ?? 0;
    const output = statusCode === OK ? "nomad: http ok" : await beginningOf(answer);
    answer.destroy();
    return { isPassing: statusCode < FIRST_ERROR, statusCode, output };
  } catch (error) {
    const url = `${probe.isTls ? "https" : "http"}://${socketAddress(probe.address, probe.port)}${probe.path}`;
    const verb = probe.method.charAt(0).toUpperCase() + probe.method.slice(1).toLowerCase();
    const answer = unreached(error as Error, probe);
    return { ...answer, output: `${verb} ${JSON.stringify(url)}: ${answer.output}` };
  }
}

function connectTo({ address: host, port, isTls, skipsVerification }: HttpProbe): Socket {
  if (!isTls) return connect({ host, port });
  return connectTls({ host, port, servername: isIP(host) ? "" : host, rejectUnauthorized: !skipsVerification });
}

function send(probe: HttpProbe, signal: AbortSignal): Promise<IncomingMessage> {
  const { address: host, port, isTls, method, path, headers, body } = probe;
  const options = { host, port, defaultPort: isTls ? 443 : 80, method, path, signal, maxHeaderSize: HEADER_BYTES_MAX };
  const createConnection = () =>
    new PacedSocket(connectTo(probe), { caller: socketAddress(host, port), bytesMax: ANSWER_BYTES_MAX });
  return new Promise((resolve, reject) => {
    const request = requestHttp({ ...options, createConnection });
    let interimResponses = 0;
    request.on("information", () => {
      if (interimResponses++ === INTERIM_RESPONSES_MAX)
        request.destroy(new Error("too many 1xx informational responses"));
    });
    request.on("error", reject);
    request.once("response", resolve);
    // When a service switches protocols, Node emits neither a response nor an error, and ignores the signal from then
    // on. Only `close` is left to settle the promise.
    request.once("close", () => reject(new Error("the service switched to another protocol; use a tcp check")));
    for (const [name, values] of Object.entries(headers)) request.setHeader(name, [...values]);
    request.end(body);
  });
}

/** Reads the beginning of the body. If the connection fails, returns what has arrived. */
async function beginningOf(answer: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of answer as AsyncIterable<Buffer>) {
      chunks.push(chunk);
      length += chunk.length;
      if (length >= OUTPUT_BYTES_MAX) break;
    }
  } catch {
    // The service hung up, or was too slow.
  }
  return Buffer.concat(chunks).subarray(0, OUTPUT_BYTES_MAX).toString("utf8");
}
