import { type Failure, failure, ok, type Result } from "#core/base";
import { type Store, watchedTable, type WatchKey } from "#core/store";
import type { EncodedList } from "./json-list.ts";
import type { HttpPorts } from "./ports.ts";
import { failed, type Headers, json, type Reply, text } from "./reply.ts";
import type { ApiRequest } from "./request.ts";

/** The result of a query, and its index. */
export interface Found {
  readonly index: number;
  /**
   * The body of the answer. If nothing was found, it is undefined and `missing` is the text of the 404 response. A
   * function builds the body only when the answer is about to be sent. It must begin to read the state before its first
   * `await`.
   */
  readonly json: string | ((index: number) => Promise<Result<string | EncodedList>>) | undefined;
  readonly missing?: string;
  /** Says whether the caller lacks this result, for a query that does not decide that by the index. */
  readonly isNew?: boolean;
}

/** A query of the state, with the keys whose changes may change its answer. */
export interface Query {
  readonly watch: readonly WatchKey[];
  find(store: Store): Result<Found>;
}

/** Answers a query. If the request names an index, waits until the answer has a higher one or the waiting time is over. */
export async function answer(query: Query, request: ApiRequest, ports: HttpPorts): Promise<Reply> {
  const { minIndex, waitMs } = request.options;
  const found = findVisible(query, request, ports);
  if (!found.ok) return failed(found.failure);
  if (minIndex === 0 || (found.value.isNew ?? found.value.index > minIndex)) return reply(found.value, ports);
  if (!ports.parked.take(request.address)) return failed(tooManyParked(ports.parked.each));
  const timeout = new Timeout(jittered(waitMs, request), ports);
  // End the wait when this server stops leading, so that the caller asks again. A former leader may be cut off and see
  // no more changes.
  const forgetTerm = request.options.allowStale ? undefined : ports.route.atEndOfTerm(() => timeout.end());
  try {
    return await answerLater(query, timeout, request, ports);
  } finally {
    forgetTerm?.();
    timeout.stop();
    ports.parked.release(request.address);
  }
}

async function answerLater(query: Query, timeout: Timeout, request: ApiRequest, ports: HttpPorts): Promise<Reply> {
  for (;;) {
    await changeOf(query.watch, timeout, request, ports);
    const found = findVisible(query, request, ports);
    if (!found.ok) return failed(found.failure);
    const isNew = found.value.isNew ?? found.value.index > request.options.minIndex;
    if (isNew || timeout.isOver || request.signal.aborted) return reply(found.value, ports);
  }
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

function tooManyParked(max: number): Failure {
  return failure("too_many", `${max} queries from this address are waiting for a change`, {
    hint: "end some of them, or raise limits.http_max_conns_per_client in the agent's configuration",
  });
}

/** Adds up to a sixteenth to the waiting time, so that queries which began together do not all end together. */
function jittered(waitMs: number, request: ApiRequest): number {
  return waitMs + (request.options.minIndex % 16) * (waitMs / 256);
}

class Timeout {
  isOver = false;
  #wake: (() => void) | undefined;
  readonly #stop: () => void;

  constructor(delayMs: number, ports: HttpPorts) {
    const handle = ports.timers.after(delayMs, () => this.end());
    this.#stop = () => handle.cancel();
  }

  end(): void {
    this.isOver = true;
    this.#wake?.();
  }

  onOver(wake: () => void): void {
    this.#wake = wake;
    if (this.isOver) wake();
  }

  stop(): void {
    this.#stop();
  }
}

/** Resolves when one of the watched keys changes, the time is over, or the caller hangs up. */
function changeOf(watch: readonly WatchKey[], timeout: Timeout, request: ApiRequest, ports: HttpPorts): Promise<void> {
  return new Promise((resolve) => {
    const leave = ports.state.watches.park(watch, () => done());
    const done = (): void => {
      leave();
      request.signal.removeEventListener("abort", done);
      resolve();
    };
    request.signal.addEventListener("abort", done, { once: true });
    timeout.onOver(done);
  });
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
