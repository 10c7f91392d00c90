import { Agent as HttpAgent, type IncomingMessage, request } from "node:http";
import { type AgentOptions, Agent as HttpsAgent } from "node:https";
import { parseJson } from "#core/wire";

const CONNECTIONS_MAX = 16;
const ANSWER_BYTES_MAX = 4 * 1024 * 1024;
/** Idle connections are closed after this time, before a load balancer drops them silently. */
const IDLE_MS = 4_000;

export interface Exchange {
  readonly method: string;
  readonly uri: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly json?: object | undefined;
  readonly timeout: number;
}

interface Answer {
  readonly statusCode: number;
  readonly body: unknown;
}

/**
 * Carries the requests of node-vault. The package's own transport rounds large numbers in secrets, reads answers of any
 * size, and skips the check of certificates even for VAULT_SKIP_VERIFY=false.
 */
export class Transport {
  readonly #http: HttpAgent;
  readonly #https: HttpsAgent;
  #isClosed = false;

  constructor(tls: AgentOptions) {
    const pool = { keepAlive: true, maxSockets: CONNECTIONS_MAX, timeout: IDLE_MS };
    this.#http = new HttpAgent(pool);
    this.#https = new HttpsAgent({ ...pool, ...tls });
  }

  /**
   * Sends a request and follows one redirect, because a standby server may point to the active one. A redirect from
   * HTTPS to HTTP is not followed, since it would expose the token.
   */
  async exchange(exchange: Exchange): Promise<Answer> {
    const url = new URL(exchange.uri);
    const response = await this.#send(url, exchange);
    const answer = await answerOf(response);
    if (answer.statusCode !== 307 || !response.headers.location) return answer;
    const next = new URL(response.headers.location, url);
    return [url.protocol, "https:"].includes(next.protocol) ? answerOf(await this.#send(next, exchange)) : answer;
  }

  close(): void {
    this.#isClosed = true;
    this.#http.destroy();
    this.#https.destroy();
  }

  #send(url: URL, { method, headers, json, timeout }: Exchange): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) return reject(new Error("the client is closed"));
      const agent = url.protocol === "https:" ? this.#https : this.#http;
      const sent = request(url, { method, headers, agent }, resolve).on("error", reject);
      const timer = setTimeout(() => sent.destroy(new Error(`no answer within ${timeout / 1000}s`)), timeout);
      sent.on("close", () => clearTimeout(timer)).end(json && JSON.stringify(json));
    });
  }
}

async function answerOf(response: IncomingMessage): Promise<Answer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > ANSWER_BYTES_MAX) return { statusCode: 413, body: { errors: ["the answer is larger than 4 MiB"] } };
    chunks.push(chunk);
  }
  const parsed = parseJson(Buffer.concat(chunks).toString());
  return { statusCode: response.statusCode ?? 0, body: parsed.ok ? parsed.value : undefined };
}
