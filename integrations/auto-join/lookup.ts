import { once } from "node:events";
import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import type { RequestOptions } from "node:https";
import { join } from "node:path";
import { failure, FailureError } from "#core/base";

const REQUEST_TIMEOUT_MS = 10_000;
/** This timeout is short, because a metadata service is link-local and answers at once if the machine has one. */
export const METADATA_TIMEOUT_MS = 2000;
const ANSWER_LENGTH_MAX = 32 * 1024 * 1024;
const REQUESTS_MAX = 200;

export type Environment = Readonly<Record<string, string | undefined>>;

/** Yields the address of each machine that matches, or undefined for a machine that has none. */
export type Provider = (lookup: Lookup) => AsyncIterable<string | undefined>;

export interface CloudRequest extends Pick<RequestOptions, "method" | "ca" | "cert" | "key" | "rejectUnauthorized"> {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly timeoutMs?: number;
}

/** One search for servers: its settings, and its requests, which share a deadline and a limit on their number. */
export class Lookup {
  readonly environment: Environment;
  readonly #settings: ReadonlyMap<string, string>;
  readonly #signal: AbortSignal;
  #requests = 0;

  constructor(settings: ReadonlyMap<string, string>, environment: Environment, signal: AbortSignal) {
    this.#settings = settings;
    this.environment = environment;
    this.#signal = signal;
  }

  /** Returns the value of a key, or else of the first environment variable that is set, or else an empty string. */
  setting(key: string, ...variables: readonly string[]): string {
    return this.#settings.get(key) || (variables.map((name) => this.environment[name]).find(Boolean) ?? "");
  }

  async file(path: string): Promise<string> {
    return readFile(path, "utf8").catch(({ code }: NodeJS.ErrnoException) => refuse(`cannot read ${path}: ${code}`));
  }

  /** Returns the path of a file in the home folder of the agent's user. */
  homePath(path: string): string {
    return join(this.environment["HOME"] ?? "/root", path);
  }

  async json<T>(url: string, request: CloudRequest = {}): Promise<T> {
    return JSON.parse(await this.text(url, request)) as T;
  }

  /** Sends a request. Redirects are not followed, because they could send the credentials to another server. */
  async text(address: string, request: CloudRequest = {}): Promise<string> {
    if (++this.#requests > REQUESTS_MAX) refuse(`the search needs more than ${REQUESTS_MAX} requests; narrow it`);
    const url = new URL(address);
    const signal = AbortSignal.any([this.#signal, AbortSignal.timeout(request.timeoutMs ?? REQUEST_TIMEOUT_MS)]);
    const { status, content } = await exchange(url, request, signal).catch((error: NodeJS.ErrnoException) =>
      refuse(`the request to ${url.origin} failed: ${signal.aborted ? "no answer in time" : (error.code ?? "error")}`),
    );
    if (content.length > ANSWER_LENGTH_MAX) refuse(`the answer of ${url.origin} is too long`);
    return status === 200 ? content : refuse(`${url.origin} answers with status ${status}${errorCodeIn(content)}`);
  }

  /** Yields the pages of a list whose pages link to the next one. A link must not lead to another server. */
  async *linkedPages<T>(
    first: string,
    request: CloudRequest,
    linkOf: (page: T) => string | undefined,
  ): AsyncGenerator<T> {
    for (let url: string | undefined = first; url; ) {
      if (new URL(url).origin !== new URL(first).origin) refuse("the next page of the list is on another server");
      const page: T = await this.json<T>(url, request);
      yield page;
      url = linkOf(page);
    }
  }

  /** Requests an access token as in RFC 6749. */
  async oauthToken(url: string, form: Readonly<Record<string, string>>): Promise<string> {
    return (await this.json<{ access_token: string }>(url, formRequest(form))).access_token;
  }
}

async function exchange(url: URL, { body, ...options }: CloudRequest, signal: AbortSignal) {
  const { request } = await (url.protocol === "https:" ? import("node:https") : import("node:http"));
  const sent = request(url, { ...options, signal, agent: false });
  // This listener can ignore errors. An error after the response headers also ends the body, and is reported there.
  sent.on("error", () => undefined).end(body);
  const [answer] = (await once(sent, "response", { signal })) as [IncomingMessage];
  let content = "";
  for await (const piece of answer.setEncoding("utf8")) {
    content += piece as string;
    if (content.length > ANSWER_LENGTH_MAX) break;
  }
  return { status: answer.statusCode, content };
}

/** Finds the code of an error. Its message is not shown, because some providers repeat the credentials in it. */
function errorCodeIn(content: string): string {
  const [, code] =
    /(?:<Code>|"(?:code|error|status|reason|id|__type)":\s*")(?!Failure")([A-Za-z_.]{1,48})["<]/.exec(content) ?? [];
  return code ? ` (${code})` : "";
}

/** Reports a mistake in the auto-join string. Unlike after `refuse`, the user is not told to check the credentials. */
export function refuseSettings(message: string): never {
  throw new FailureError(failure("invalid", message, { hint: "correct the auto-join string" }));
}

export function refuse(message: string): never {
  throw new FailureError(failure("unavailable", message));
}

export function bearer(token: string): CloudRequest {
  return { headers: { authorization: `Bearer ${token}` } };
}

export function formRequest(form: Readonly<Record<string, string>>): CloudRequest {
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  return { method: "POST", headers, body: queryOf(form) };
}

/** Encodes the parameters that are not empty. */
export function queryOf(parameters: Readonly<Record<string, string>>): string {
  return new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== "")).toString();
}

/** Encodes a value so that it stays one segment of a path. */
export function segment(value: string): string {
  return /^\.*$/.test(value) ? refuse("a name is empty or consists of dots") : encodeURIComponent(value);
}
