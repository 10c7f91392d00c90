import type { ApiClient, ApiResponse, EndpointName } from "#core/api";
import { err, FailureError, orThrow, type Result } from "#core/base";
import type { Struct } from "#core/schema";

const PAGE_ROWS = 500;
const PAGES_MAX = 1000;
export const REQUESTS_AT_ONCE = 4;

type Request = NonNullable<Parameters<ApiClient["call"]>[1]>;
/** Repeats a read that has failed for a passing reason. */
type Retry = (read: () => Promise<Result<ApiResponse>>) => Promise<Result<ApiResponse>>;

/** One of the two regions of a move. Its methods throw a `FailureError`. */
export class Remote {
  readonly api: ApiClient;
  readonly address: string;
  readonly #retry: Retry;

  constructor(api: ApiClient, address: string, retry: Retry) {
    this.api = api;
    this.address = address;
    this.#retry = retry;
  }

  /** Sends a request that changes nothing. Returns undefined if the object does not exist. */
  async find(name: EndpointName, request: Request = {}): Promise<ApiResponse | undefined> {
    const answer = await this.#retry(() => this.api.call(name, request));
    return !answer.ok && answer.failure.code === "not_found" ? undefined : orThrow(answer);
  }

  async read<T>(name: EndpointName, noun: Struct<T>, request: Request = {}): Promise<T | undefined> {
    const answer = await this.find(name, request);
    return (answer && orThrow(this.api.objectOf(answer, noun))) ?? undefined;
  }

  /** Reads all pages of a list. The list is empty if the region is too old to have this kind of object. */
  async list<T>(name: EndpointName, noun: Struct<T>, request: Request = {}): Promise<T[]> {
    const pages = new Map<string, readonly T[]>();
    for (let token: string | undefined = ""; token !== undefined; ) {
      if (pages.has(token) || pages.size === PAGES_MAX) {
        const problem = pages.has(token) ? "repeats a page" : `has more than ${PAGES_MAX} pages`;
        orThrow(err("corrupt", `the list ${this.api.pathOf(name, request)} ${problem}`));
      }
      const query = { ...request.query, per_page: PAGE_ROWS, next_token: token };
      const answer = await this.find(name, { ...request, query });
      pages.set(token, answer ? orThrow(this.api.rowsOf(answer, noun)) : []);
      token = answer?.header("x-nomad-nexttoken") || undefined;
    }
    return [...pages.values()].flat();
  }

  /** Sends a write only once, because a write whose answer was lost may have succeeded. */
  async write(name: EndpointName, request: Request): Promise<ApiResponse> {
    return orThrow(await this.api.call(name, request));
  }
}

/** Resolves to undefined instead of rejecting if the token may not make the request. */
export async function unlessDenied<T>(request: Promise<T>, onDenied?: () => void): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (!(error instanceof FailureError) || error.failure.code !== "denied") throw error;
    onDenied?.();
    return undefined;
  }
}

/** Works on at most `limit` items at once. After an error, no further item is begun. */
export async function forEachAtOnce<T>(
  items: readonly T[],
  limit: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  // All workers share one generator, which an error in any of them closes.
  const queue = (function* () {
    yield* items;
  })();
  const worker = async (): Promise<void> => {
    for (const item of queue) await work(item);
  };
  const outcomes = await Promise.allSettled(Array.from({ length: Math.min(limit, items.length) }, worker));
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
}
