import { type Failure, failure, noLeader, type Result } from "#core/base";
import type { Struct } from "#core/schema";
import { decodeJson, jsonReaderOfType, parseJson } from "#core/wire";
import { type EndpointName, endpoints } from "./endpoints.ts";

export interface ApiRequest {
  readonly method: string;
  /** Holds the escaped path with its query. */
  readonly path: string;
  readonly body?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface ApiResponse {
  readonly status: number;
  header(name: string): string | undefined;
  readonly body: string;
}

/** Sends requests to an agent. The promise never rejects: errors are returned as failures with a code and a cause. */
export interface ApiTransport {
  send(request: ApiRequest): Promise<Result<ApiResponse>>;
}

type Query = Readonly<Record<string, string | number | boolean | undefined>>;

/**
 * Calls endpoints by name. The transport is passed in, because the command line, tests and web UI each have their own.
 */
export class ApiClient {
  readonly #transport: ApiTransport;
  readonly #common: Query;

  /** Every request carries the parameters in `common`, such as the region and the namespace. */
  constructor(transport: ApiTransport, common: Query = {}) {
    this.#transport = transport;
    this.#common = common;
  }

  /** The region that requests go to. It is empty for the region of the agent. */
  get region(): string {
    return String(this.#common["region"] ?? "");
  }

  /** Returns a client whose requests go to this region. */
  inRegion(region: string): ApiClient {
    return new ApiClient(this.#transport, { ...this.#common, region });
  }

  /** Returns the path and the query of a request, for callers that stream its response. */
  pathOf(name: EndpointName, { params = {}, query }: { params?: Query; query?: Query }): string {
    return fillPath(endpoints[name].path, params) + queryString({ ...this.#common, ...given(query) });
  }

  /** Calls an endpoint. If the status is 400 or above, the result is a failure with the text of the response. */
  async call(
    name: EndpointName,
    options: { params?: Query; query?: Query; body?: string | undefined } & Pick<ApiRequest, "headers"> = {},
  ): Promise<Result<ApiResponse>> {
    const endpoint = endpoints[name];
    const path = this.pathOf(name, options);
    const sent = await this.#transport.send({
      method: endpoint.methods[0],
      path,
      body: options.body,
      ...(options.headers && { headers: options.headers }),
    });
    if (!sent.ok) return sent;
    return sent.value.status < 400 ? sent : { ok: false, failure: failureOfResponse(sent.value) };
  }

  async read<T>(
    name: EndpointName,
    noun: Struct<T>,
    options: { params?: Query; query?: Query; body?: string } = {},
  ): Promise<Result<T>> {
    const answer = await this.call(name, options);
    return answer.ok ? this.objectOf(answer.value, noun) : answer;
  }

  objectOf<T>({ body }: ApiResponse, noun: Struct<T>): Result<T> {
    const parsed = parseJson(body);
    return parsed.ok ? decodeJson(noun, parsed.value) : parsed;
  }

  async list<T>(
    name: EndpointName,
    noun: Struct<T>,
    options: { params?: Query; query?: Query } = {},
  ): Promise<Result<readonly T[]>> {
    const answer = await this.call(name, options);
    return answer.ok ? this.rowsOf(answer.value, noun) : answer;
  }

  /** Decodes the list in a response, for callers that also need its headers or its text. */
  rowsOf<T>({ body }: ApiResponse, noun: Struct<T>): Result<readonly T[]> {
    const parsed = parseJson(body);
    if (!parsed.ok) return parsed;
    const read = jsonReaderOfType<readonly T[]>("list", { kind: "list", of: { kind: "ref", struct: () => noun } });
    return read(parsed.value ?? []);
  }
}

/** Describes an unsuccessful response with the words of Nomad's API client. */
export function failureOfResponse(response: ApiResponse): Failure {
  const hint = response.header("x-drover-hint");
  const message = `Unexpected response code: ${response.status} (${response.body.trim()})`;
  return failure(codeOf(response), message, hint === undefined ? {} : { hint });
}

function codeOf({ status, body }: ApiResponse): Failure["code"] {
  // Nomad's API reports these passing conditions with the status 500, so only the text tells them from real errors.
  if (status === 500 && body.startsWith(noLeader.failure.message)) return "no_leader";
  if (status === 500 && body.startsWith("No path to region")) return "no_path";
  if (status === 504) return "timeout";
  if (status === 404) return "not_found";
  if (status === 403) return "denied";
  if (status === 400) return "bad_request";
  if (status === 429) return "too_many";
  if (status === 503) return "unavailable";
  return status === 501 ? "not_built" : "internal";
}

/** Drops parameters that are undefined. Otherwise they would override the parameters in `common`. */
function given(query: Query = {}): Query {
  return Object.fromEntries(Object.entries(query).filter(([, value]) => value !== undefined));
}

function fillPath(path: string, params: Query): string {
  return path.replace(/:([a-z]+)\+?/g, (_, name: string) => encodeURIComponent(String(params[name] ?? "")));
}

function queryString(query: Query): string {
  const pairs = Object.entries(query).filter(([, value]) => value !== undefined && value !== "");
  const text = pairs
    .map(([name, value]) => `${encodeURIComponent(name)}=${encodeURIComponent(String(value))}`)
    .join("&");
  return text === "" ? "" : `?${text}`;
}
