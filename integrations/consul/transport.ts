import { EventEmitter } from "node:events";
import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { Writable } from "node:stream";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import NpmConsul from "consul";
import { err, type Failure, failure, ok, type Result, type Secret } from "#core/base";
import type { ConsulAddress } from "./address.ts";

/**
 * The maximum number of connections to the agent. Consul closes connections beyond 200 from one client address, and
 * other programs on this machine need some too.
 */
const CONNECTIONS_MAX = 128;
const CALL_TIMEOUT_MS = 10_000;
export const BODY_BYTES_MAX = 64 * 1024 * 1024;

export interface ConsulRequest {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The path below `/v1`, with its parts already URL-encoded, such as `/agent/self`. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** The body. Bytes are sent as they are, anything else as JSON. */
  readonly body?: unknown;
  /** Replaces the token of the transport. */
  readonly token?: Secret | undefined;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /**
   * The ACL rule that the request needs, such as `service:write on "api"`. If the token lacks the rule, the error names
   * it.
   */
  readonly needs?: string;
}

export interface ConsulAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly text: string;
}

/** A connection to Consul. */
export interface Transport {
  /** Resolves with Consul's answer, whatever its status. It is a failure only if none arrives. */
  send(request: ConsulRequest): Promise<Result<ConsulAnswer>>;
  close(): void;
}

interface NpmAnswer {
  readonly res: {
    readonly statusCode: number;
    readonly headers: Record<string, string | undefined>;
    readonly readableEnded: boolean;
  };
}

/**
 * The method of the npm package `consul` that sends a request to any endpoint. The package's types do not declare it.
 */
interface AnyEndpoint {
  _request(options: object, last: (request: Partial<NpmAnswer>, next: Next) => void): Promise<NpmAnswer["res"]>;
}
type Next = (error: unknown, value: unknown, answer?: unknown) => void;

/** Collects the body of an answer up to a size limit. The npm package has no such limit. */
class LimitedBody extends Writable {
  readonly #chunks: Buffer[] = [];
  #length = 0;

  constructor(cancel: () => void) {
    super({
      write: (chunk: Buffer, _, done) => {
        this.#length += chunk.length;
        if (this.isTooLarge) cancel();
        else this.#chunks.push(chunk);
        done();
      },
    });
  }

  get isTooLarge(): boolean {
    return this.#length > BODY_BYTES_MAX;
  }

  get text(): string {
    return Buffer.concat(this.#chunks).toString("utf8");
  }
}

/** A transport that uses the npm package `consul`, with one pool of connections and one token. */
export class NpmTransport implements Transport {
  readonly #address: ConsulAddress;
  /** The address that errors name. It differs from `#address` if a relay passes the requests on to Consul. */
  readonly #shown: ConsulAddress;
  readonly #agent: HttpAgent;
  readonly #npm: AnyEndpoint;

  constructor(address: ConsulAddress, shown = address) {
    this.#address = address;
    this.#shown = shown;
    const pool = {
      keepAlive: true,
      maxSockets: CONNECTIONS_MAX,
      ...(address.socketPath && { socketPath: address.socketPath }),
    };
    this.#agent = address.url.startsWith("https:")
      ? new HttpsAgent({ ...pool, ...tlsOptions(address) })
      : new HttpAgent(pool);
    const options = { baseUrl: `${address.url}/v1`, agent: this.#agent };
    this.#npm = new NpmConsul(options as never) as unknown as AnyEndpoint;
  }

  async send(request: ConsulRequest): Promise<Result<ConsulAnswer>> {
    const { signal, timeoutMs = CALL_TIMEOUT_MS } = request;
    if (signal?.aborted) return err("cancelled", "the request to Consul was cancelled");
    const ended = new EventEmitter();
    const cancel = (): boolean => ended.emit("cancel");
    signal?.addEventListener("abort", cancel, { once: true });
    const body = new LimitedBody(cancel);
    try {
      // oxlint-disable-next-line eslint/no-underscore-dangle -- the package's own name for it
      const { statusCode, headers, readableEnded } = await this.#npm._request(
        { ...this.#options(request), timeout: timeoutMs, ctx: ended, pipe: body },
        (done, next) => (done.res ? next(false, undefined, done.res) : next(undefined, undefined)),
      );
      if (body.isTooLarge)
        return err("too_large", `Consul's answer to ${request.path} is longer than ${BODY_BYTES_MAX} bytes`, {
          hint: "ask for fewer keys or instances at once",
        });
      if (!readableEnded)
        return { ok: false, failure: this.#unreachable(new Error("the answer was cut off"), request) };
      return ok({ status: statusCode, headers, text: body.text });
    } catch (error) {
      return { ok: false, failure: this.#unreachable(error as NodeJS.ErrnoException, request) };
    } finally {
      signal?.removeEventListener("abort", cancel);
      // The package frees the resources of a request when it receives either "done" or "cancel".
      ended.emit("done");
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  #options({ method, path, query = {}, body, token = this.#address.token }: ConsulRequest): object {
    const basicAuth = this.#address.basicAuth?.reveal("authenticate");
    const given = Object.entries(query).filter(([, value]) => value !== undefined);
    const isBytes = body instanceof Uint8Array;
    return {
      name: "request",
      method,
      // The path is encoded already, except for braces, which the package would take for parameters.
      path: path.replace(/\{/g, "%7B").replace(/\}/g, "%7D"),
      query: Object.fromEntries(given),
      headers: {
        ...(token && { "x-consul-token": token.reveal("authenticate") }),
        ...(basicAuth && { authorization: `Basic ${Buffer.from(basicAuth).toString("base64")}` }),
      },
      ...(body !== undefined && { body: isBytes ? Buffer.from(body) : body, type: "json" }),
      buffer: true,
    };
  }

  #unreachable(error: NodeJS.ErrnoException, { signal, path, timeoutMs = CALL_TIMEOUT_MS }: ConsulRequest): Failure {
    if (signal?.aborted) return failure("cancelled", "the request to Consul was cancelled");
    const reason = /timed? ?out/i.test(error.message) ? `no answer within ${timeoutMs / 1000} s` : plainReason(error);
    return unreachable(this.#shown, path, reason, error);
  }
}

export function unreachable(address: ConsulAddress, path: string, reason: string, cause?: Error): Failure {
  return failure("unavailable", `Consul at ${address.socketPath ?? address.url}: ${reason} (${path})`, {
    ...(cause && { cause }),
    hint: "check that the agent is running; set its address with CONSUL_HTTP_ADDR or -consul-addr",
  });
}

export function tlsOptions({ tls }: ConsulAddress): object {
  if (!tls) return {};
  const { ca, cert, key, servername, verifies } = tls;
  return {
    rejectUnauthorized: verifies,
    ...sharedContext({ ca, cert, key: key?.reveal("authenticate") }),
    ...(servername !== undefined && { servername }),
  };
}

/** Creates one TLS context, because Node.js would otherwise parse the certificates and the key for each connection. */
function sharedContext(options: SecureContextOptions): object {
  try {
    return { secureContext: createSecureContext(options) };
  } catch {
    // Pass the invalid options on, so that each request fails with the reason.
    return options;
  }
}

/** Removes the prefixes that the package adds to messages. */
function plainReason(error: Error): string {
  if (error.message.includes("wrong version number"))
    return "this port does not use TLS; use http:// or Consul's HTTPS port";
  return error.message.replace(/^(?:consul: )?(?:request: )?/, "");
}
