import { Agent as HttpAgent, type IncomingHttpHeaders, type IncomingMessage, request as requestHttp } from "node:http";
import { Agent as HttpsAgent, request as requestHttps } from "node:https";
import type { ConsulAddress } from "./address.ts";
import { BODY_BYTES_MAX, tlsOptions } from "./transport.ts";

/** The maximum number of idle connections. It is small, because each one counts towards Consul's connection limit. */
const IDLE_MAX = 2;

/** The timeout for a request that gets no answer. It is longer than the wait of any blocking query. */
const SILENCE_MAX_MS = 60_000;

export interface RelayedRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface RelayedAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

/** Relays requests to a Consul agent over a pool of connections. */
export class ConnectionPool {
  readonly #address: ConsulAddress;
  readonly #agent: HttpAgent;
  readonly #connectionsMax: number;

  constructor(address: ConsulAddress, connectionsMax: number) {
    this.#address = address;
    this.#connectionsMax = connectionsMax;
    const pool = { keepAlive: true, maxSockets: connectionsMax, maxFreeSockets: IDLE_MAX };
    this.#agent = address.url.startsWith("https:")
      ? new HttpsAgent({ ...pool, ...tlsOptions(address) })
      : new HttpAgent(pool);
  }

  /** Sends a request. The promise is rejected if no answer arrives. */
  async send({ method, url, headers, body }: RelayedRequest): Promise<RelayedAnswer> {
    const { url: base, socketPath } = this.#address;
    const { protocol, hostname, port, pathname } = new URL(base);
    const ask = protocol === "https:" ? requestHttps : requestHttp;
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = ask({
        agent: this.#agent,
        method,
        path: `${pathname.replace(/\/$/, "")}${url}`,
        headers: { ...headersFor(headers), "content-length": body.length },
        timeout: SILENCE_MAX_MS,
        ...(socketPath === undefined ? { hostname, port } : { socketPath }),
      });
      sent.once("timeout", () => sent.destroy(new Error(`no answer within ${SILENCE_MAX_MS / 1000} s`)));
      sent.once("response", resolve).once("error", reject).end(body);
    });
    return { status: answer.statusCode ?? 502, headers: headersFor(answer.headers), body: await bodyOf(answer) };
  }

  /**
   * Set this after the agent has refused a connection. Requests then wait for one of the open connections instead of
   * opening another.
   */
  set isCrowded(isCrowded: boolean) {
    const open = Object.values(this.#agent.sockets).reduce((sum, sockets) => sum + (sockets?.length ?? 0), 0);
    this.#agent.maxSockets = isCrowded ? Math.max(1, open) : this.#connectionsMax;
  }

  close(): void {
    this.#agent.destroy();
  }
}

const MESSAGE_HEADERS = new Set(["content-type", "authorization"]);

/** Keeps the headers that belong to the message and removes those that belong to the connection. */
function headersFor(headers: IncomingHttpHeaders): Record<string, string> {
  const kept = Object.entries(headers).filter(([name]) => MESSAGE_HEADERS.has(name) || name.startsWith("x-consul-"));
  return Object.fromEntries(kept.map(([name, value]) => [name, String(value)]));
}

export async function bodyOf(message: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of message) {
    length += (chunk as Buffer).length;
    if (length > BODY_BYTES_MAX) throw new Error(`more than ${BODY_BYTES_MAX} bytes`);
    chunks.push(chunk as Buffer);
  }
  return Buffer.concat(chunks);
}
