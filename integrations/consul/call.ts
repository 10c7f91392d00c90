import { err, failure, type Failure, ok, type Result } from "#core/base";
import type { ConsulAnswer, ConsulRequest, Transport } from "./transport.ts";
import type { BlockingQuery } from "./blocking-query.ts";

/** Sends a request and returns the parsed body, or null if Consul answers 404. */
export async function callJson<T>(transport: Transport, request: ConsulRequest): Promise<Result<T | null>> {
  const answer = await transport.send(request);
  if (!answer.ok) return answer;
  if (answer.value.status === 404) return ok(null);
  return parseAnswer<T>(answer.value, request);
}

/** Like `callJson`, for something that must exist: status 404 is the failure `not_found`, with Consul's message. */
export async function callExisting<T>(transport: Transport, request: ConsulRequest): Promise<Result<T>> {
  const answer = await transport.send(request);
  return answer.ok ? parseAnswer<T>(answer.value, request) : answer;
}

/**
 * Returns a request for the current answer to a query. It asks for a consistent answer, because a newly elected
 * leader may first answer from an outdated state.
 */
export function requestOf(blockingQuery: BlockingQuery): ConsulRequest {
  const { path, query, needs, token } = blockingQuery;
  const whole = { ...query, ...consistentOf(blockingQuery) };
  return { method: "GET", path, query: whole, ...(token && { token }), ...(needs !== undefined && { needs }) };
}

/**
 * Returns the consistency mode for a query. Queries by index are answered by Consul's servers; queries by hash
 * are answered by the agent itself and need none.
 */
export function consistentOf({ by }: BlockingQuery): { readonly consistent?: string } {
  return by === "index" ? { consistent: "" } : {};
}

/** Sends a request whose answer has no content. */
export async function callVoid(transport: Transport, request: ConsulRequest): Promise<Result<void>> {
  const answer = await transport.send(request);
  if (!answer.ok) return answer;
  const refused = refusalOf(answer.value, request);
  return refused ? { ok: false, failure: refused } : ok(undefined);
}

export function parseAnswer<T>(answer: ConsulAnswer, request: ConsulRequest): Result<T> {
  const refused = refusalOf(answer, request);
  if (refused) return { ok: false, failure: refused };
  try {
    return ok(JSON.parse(answer.text) as T);
  } catch (error) {
    return err("corrupt", `Consul's answer to ${request.method} ${request.path} is not valid JSON`, {
      cause: error as Error,
    });
  }
}

/**
 * Returns the failure that a status other than 2xx stands for. Consul reports invalid input with status 500 as well as
 * 400.
 */
export function refusalOf({ status, text }: ConsulAnswer, { method, path, needs }: ConsulRequest): Failure | undefined {
  if (status >= 200 && status < 300) return undefined;
  const said = text.trim().replace(/\s+/g, " ");
  if (status === 403) return denied(said, needs);
  const message = `Consul refused ${method} ${path.split("?")[0]}: ${said === "" ? `status ${status}` : said}`;
  if (status === 404) return failure("not_found", said === "" ? message : said);
  if (status === 429) return failure("too_many", message);
  if (status === 409) return failure("conflict", message);
  // Check for status 400 before the patterns below. Such an answer may quote strings from a job, which could match
  // them.
  if (status === 400) return failure("bad_request", message);
  if (/No cluster leader|rpc error|No path to datacenter|connection refused|Not ready to serve consistent/i.test(said))
    return failure("unavailable", message, { hint: "Consul's servers do not answer at the moment" });
  return failure(status >= 500 ? "invalid" : "bad_request", message);
}

/**
 * Finds the missing ACL rule in Consul's message. Consul 1.8 names the rule only when it refuses a registration. Newer
 * versions always name it.
 */
const missingRule = /Missing ([a-z]+:[a-z]+) on (\S+)|lacks permission '([a-z]+:[a-z]+)' on "([^"]+)"/;

function denied(said: string, needs: string | undefined): Failure {
  const missing = missingRule.exec(said);
  const named = missing ? `${missing[1] ?? missing[3]} on ${JSON.stringify(missing[2] ?? missing[4])}` : needs;
  const isUnknown = /ACL not found/i.test(said);
  const message = isUnknown
    ? "Consul does not know this token (ACL not found)"
    : `the Consul token lacks ${named ?? "a permission"}: ${said}`;
  const hint = isUnknown
    ? "set CONSUL_HTTP_TOKEN, CONSUL_HTTP_TOKEN_FILE or -token-file to a token that is valid in this datacenter"
    : "docs/mesh.md lists the rules that each command needs";
  return failure("denied", message, { hint });
}

/** Encodes one segment of a path. */
export function part(text: string): string {
  return encodeURIComponent(text);
}
