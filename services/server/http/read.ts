import { type Failure, failure, ok, type Result, type TimerHandle } from "#core/base";
import { type Store, watchedTable, type WatchKey } from "#core/store";
import type { Cancellable } from "./cancellation.ts";
import type { EncodedList } from "./json-list.ts";
import type { HttpPorts } from "./ports.ts";
import { failed, type Headers, json, type Reply, text } from "./reply.ts";
import type { ApiRequest } from "./request.ts";
import type { Audience } from "./wakeups.ts";

type Body = Result<string | EncodedList>;

/** The result of a query, and its index. */
export interface Found {
  readonly index: number;
  /**
   * The body of the answer. If nothing was found, it is undefined and `missing` is the text of the 404 response. A
   * function builds the body only when the answer is about to be sent. It must begin to read the state before its first
   * `await`.
   */
  readonly json: string | ((index: number) => Body | Promise<Body>) | undefined;
  readonly missing?: string;
  /**
   * Whether the result is new to the caller. If this is set, it decides whether the query blocks, instead of the index.
   */
  readonly isNew?: boolean;
}

/** A query of the state, with the keys whose changes may change its answer. */
export interface Query {
  readonly watch: readonly WatchKey[];
  find(store: Store): Result<Found>;
  /** Whether all callers who may ask get the same body for the same index. */
  readonly isSameForAll?: boolean | undefined;
}

/** Answers a query. If the request names an index, waits until the answer has a higher one or the waiting time is over. */
export function answer(query: Query, request: ApiRequest, ports: HttpPorts): Promise<Reply> {
  const { minIndex } = request.options;
  const found = findVisible(query, request, ports);
  if (!found.ok) return Promise.resolve(failed(found.failure));
  if (minIndex === 0 || isNewTo(request, found.value)) return reply(found.value, ports);
  if (!ports.parked.take(request.address)) return Promise.resolve(failed(tooManyParked(ports.parked.each)));
  return new Promise((resolve) => new Wait(query, request, ports, resolve).begin());
}

function isNewTo({ options }: ApiRequest, { isNew, index }: Found): boolean {
  return isNew ?? index > options.minIndex;
}

/**
 * Returns the answer that an equivalent query has already encoded for this index. If there is none, this query encodes
 * the answer and shares it with the rest of its audience.
 */
async function sharedReply(
  audience: Audience,
  found: Found,
  query: Query,
  request: ApiRequest,
  ports: HttpPorts,
): Promise<Reply> {
  if (audience.answer?.index !== found.index) {
    audience.answer = {
      index: found.index,
      reply: reply(found, ports).then((made) => ({ ...made, bodies: new Map() })),
    };
    return audience.answer.reply;
  }
  const shared = await audience.answer.reply;
  const length = shared.kind === "list" ? shared.items.reduce((sum, item) => sum + item.length, 0) : 0;
  if (shared.kind !== "text" && request.memory.take(length)) return shared;
  // The other query may have failed for a reason of its own, for example because its caller has hung up.
  const own = findVisible(query, request, ports);
  return own.ok ? reply(own.value, ports) : failed(own.failure);
}

/**
 * Runs a query, and adjusts its index so that changes in namespaces that the caller may not see neither raise it nor
 * end the wait.
 */
function findVisible(query: Query, { sees }: ApiRequest, { state, namespaceIndexes }: HttpPorts): Result<Found> {
  const found = query.find(state.store());
  if (!found.ok) return found;
  const latest = sees ? namespaceIndexes.latest(state.store(), query.watch.map(watchedTable), sees) : Infinity;
  // The index is at least that of the last restore. Restored rows have old indexes, so a blocking query would otherwise
  // miss the change.
  const index = Math.max(Math.min(found.value.index, latest), state.store().restoration.index);
  return index === found.value.index ? found : ok({ ...found.value, index });
}

export function tooManyParked(max: number): Failure {
  return failure("too_many", `${max} queries from this address are waiting for a change`, {
    hint: "end some of them, or raise limits.http_max_conns_per_client in the agent's configuration",
  });
}

/**
 * Adds up to a sixteenth to the waiting time. The amount is derived from the index of the request, so queries that
 * began together end at different times only if they wait for different indexes.
 */
function jittered(waitMs: number, request: ApiRequest): number {
  return waitMs + (request.options.minIndex % 16) * (waitMs / 256);
}

/**
 * The wait of a blocking query. It is over when its time has passed or its caller has hung up. Tens of thousands of
 * queries may wait at once, so this is one object instead of a suspended function with its promises.
 */
class Wait implements Cancellable {
  readonly #query: Query;
  readonly #request: ApiRequest;
  readonly #ports: HttpPorts;
  readonly #resolve: (reply: Reply | Promise<Reply>) => void;
  #isOver = false;
  #timer: TimerHandle | undefined;
  #forgetTerm: (() => void) | undefined;
  /** Stops watching the state. It is undefined once the query has been woken. */
  #leave: (() => void) | undefined;

  constructor(query: Query, request: ApiRequest, ports: HttpPorts, resolve: (reply: Reply | Promise<Reply>) => void) {
    this.#query = query;
    this.#request = request;
    this.#ports = ports;
    this.#resolve = resolve;
  }

  begin(): void {
    const { options, cancellation } = this.#request;
    const end = this.cancel.bind(this);
    this.#timer = this.#ports.timers.after(jittered(options.waitMs, this.#request), end);
    // End the wait when this server stops leading, so that the caller asks again. A former leader may be cut off and
    // see no more changes.
    this.#forgetTerm = options.allowStale ? undefined : this.#ports.route.atEndOfTerm(end);
    this.#park();
    cancellation.include(this);
  }

  cancel(): void {
    this.#isOver = true;
    if (this.#leave) this.#wake();
  }

  #park(): void {
    this.#leave = this.#ports.state.watches.park(this.#query.watch, this.#wake.bind(this));
  }

  #wake(): void {
    this.#leave?.();
    this.#leave = undefined;
    this.#ports.wakeups.inTurn(this.#request, this.#query.isSameForAll ?? false, (audience) => {
      this.#lookAgain(audience).catch((error: unknown) => this.#finish(Promise.reject(error)));
    });
  }

  async #lookAgain(audience: Audience): Promise<void> {
    const [query, request, ports] = [this.#query, this.#request, this.#ports];
    const found = findVisible(query, request, ports);
    if (!found.ok) return this.#finish(failed(found.failure));
    if (!this.#isOver && !isNewTo(request, found.value)) return this.#park();
    this.#finish(await sharedReply(audience, found.value, query, request, ports));
  }

  #finish(reply: Reply | Promise<Reply>): void {
    this.#timer?.cancel();
    this.#forgetTerm?.();
    this.#ports.parked.release(this.#request.address);
    this.#resolve(reply);
  }
}

async function reply(found: Found, ports: HttpPorts): Promise<Reply> {
  const headers = indexHeaders(found.index, ports);
  if (found.json === undefined) return text(found.missing ?? "", 404, headers);
  if (typeof found.json === "string") return json(found.json, headers);
  const made = await found.json(found.index);
  if (!made.ok) return failed(made.failure);
  if (typeof made.value === "string") return json(made.value, headers);
  const { items, nextToken } = made.value;
  return { kind: "list", items, headers: { ...headers, ...tokenHeader(nextToken) } };
}

export function indexHeaders(index: number, ports: HttpPorts): Headers {
  const { knownLeader, lastContactMs } = ports.state.contact();
  return {
    "X-Nomad-Index": String(index),
    "X-Nomad-KnownLeader": String(knownLeader),
    "X-Nomad-LastContact": String(lastContactMs),
  };
}

function tokenHeader(nextToken: string | undefined): Headers {
  return nextToken === undefined ? {} : { "X-Nomad-NextToken": headerBytes(nextToken) };
}

/**
 * Returns a string whose characters are the bytes of `text` in UTF-8. Node.js writes each character of a header as one
 * byte, and refuses characters that do not fit. Pagination tokens need this, because job IDs may contain non-ASCII
 * characters.
 */
function headerBytes(text: string): string {
  return Buffer.from(text, "utf8").toString("latin1");
}
