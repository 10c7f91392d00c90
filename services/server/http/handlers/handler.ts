import { type EndpointName, type endpoints, parseUnsigned } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { compileFilter } from "#core/filter";
import type { Struct } from "#core/schema";
import type { Store, WatchKey } from "#core/store";
import { encodeJson, encodeValue } from "#core/wire";
import { type EncodedList, encodeList } from "../json-list.ts";
import type { HttpPorts } from "../ports.ts";
import { answer, type Found, type Query } from "../read.ts";
import { failed, type Reply, type Upgrade } from "../reply.ts";
import type { ApiRequest } from "../request.ts";

export type Handler = (request: ApiRequest, ports: HttpPorts) => Promise<Reply> | Reply;

export type SocketHandler = (request: ApiRequest, ports: HttpPorts) => Reply | Upgrade;

/** The handlers, by the names of their endpoints. The compiler checks that the table of all handlers is complete. */
export type Handlers<N extends EndpointName = EndpointName> = {
  readonly [K in N]: (typeof endpoints)[K]["kind"] extends "websocket" ? SocketHandler : Handler;
};

/**
 * Creates a handler that returns one object by name. The index of the answer is that of the object, or that of the
 * table if the object does not exist.
 */
export function readOne<T extends { readonly modifyIndex: number }>(
  noun: Struct<T>,
  missing: string,
  watch: (request: ApiRequest) => readonly WatchKey[],
  find: (store: Store, request: ApiRequest) => Result<T | undefined>,
  tableIndex: (store: Store) => number,
): Handler {
  return (request, ports) => {
    const lookUp = (store: Store): Result<Found> => {
      const found = find(store, request);
      if (!found.ok) return found;
      const { value } = found;
      if (!value) return ok({ index: tableIndex(store), json: undefined, missing });
      return ok({ index: value.modifyIndex, json: () => ok(encodeJson(noun, value)) });
    };
    return answer({ watch: watch(request), find: lookUp }, request, ports);
  };
}

export interface Listing<R, S> {
  readonly noun: Struct<S>;
  readonly watch: (request: ApiRequest) => readonly WatchKey[];
  /** Returns the rows in order, beginning at the request's `next_token`. Iteration stops when the page is full. */
  readonly rows: (store: Store, request: ApiRequest) => Result<Iterable<R>>;
  /** Says whether a row belongs to the list. By default all do. */
  readonly isShown?: (row: R, store: Store) => boolean;
  /**
   * Returns the namespace of a row. It is required if the rows belong to namespaces but have no `namespace` field,
   * because restricted callers would otherwise see no rows.
   */
  readonly namespaceOf?: (row: R, store: Store) => string;
  /** Lets callers filter by the fields of the complete object if the list shows only its short form. */
  readonly filter?: RowFilter<R>;
  readonly token: (row: R, store: Store) => string;
  readonly stub: (row: R, store: Store) => S;
  /** Encodes a row in pieces, if its stub may be too large for one turn of the event loop. */
  readonly encode?: (row: R, store: Store) => Generator<string>;
  readonly index: (store: Store) => number;
  /** Returns the index of the latest change of a row. A list that has this supports the parameter `known_rows`. */
  readonly modifyIndexOf?: (row: R, store: Store) => number;
  readonly isSameForAll?: Query["isSameForAll"];
}

/** Compiles a filter expression into a test for rows. */
export type RowFilter<R> = (expression: string) => Result<(row: R, store: Store) => Result<boolean>>;

/**
 * Lets callers filter by the fields of an object. `read` gets the names of the fields that the expression uses, so that
 * it need not create the whole object.
 */
export function filterOn<R, F>(
  noun: Struct<F>,
  read: (row: R, store: Store, fields: ReadonlySet<string>) => Partial<F>,
): RowFilter<R> {
  return (expression) => {
    const filter = compileFilter(noun, expression);
    if (!filter.ok) return filter;
    const { fields } = filter.value;
    return ok((row, store) => filter.value.test(read(row, store, fields)));
  };
}

/** Answers with a page of a list. Each row is shown as its short form (stub). */
export function readList<R, S>(listing: Listing<R, S>, request: ApiRequest, ports: HttpPorts): Promise<Reply> {
  const { noun, stub, encode = (row: R, store: Store) => encodeJson(noun, stub(row, store)) } = listing;
  return walk(listing, encode, (page) => page, request, ports);
}

/** Answers with the number of rows in a list, however many pages it has. */
export function countList<R, S>(listing: Listing<R, S>, paged: ApiRequest, ports: HttpPorts): Promise<Reply> {
  const request = { ...paged, options: { ...paged.options, perPage: 0, nextToken: "" } };
  const { knownLeader, lastContactMs } = ports.state.contact();
  const text = ({ items }: EncodedList, index: number): string =>
    encodeValue({
      Count: items.length,
      Index: index,
      LastContact: lastContactMs * 1_000_000,
      KnownLeader: knownLeader,
      NextToken: "",
    });
  return walk(listing, () => "", text, request, ports);
}

/** Encodes the rows of one page that pass the request's filter, and answers with the result of `finish`. */
function walk<R, S>(
  listing: Listing<R, S>,
  encode: (row: R, store: Store) => string | Generator<string>,
  finish: (page: EncodedList, index: number) => string | EncodedList,
  request: ApiRequest,
  ports: HttpPorts,
): Promise<Reply> {
  const { options, cancellation, sees } = request;
  const { isShown = () => true, token, filter = filterOn(listing.noun, listing.stub) } = listing;
  const { namespaceOf = (row: R) => (row as { readonly namespace?: string }).namespace ?? "" } = listing;
  // Hidden rows are dropped first. Otherwise an error of the filter or the token of the next page could reveal them.
  const isVisible = (row: R, store: Store): boolean => isShown(row, store) && (!sees || sees(namespaceOf(row, store)));
  const passes = options.filter === "" ? ok(() => ok(true)) : filter(options.filter);
  if (!passes.ok) return Promise.resolve(failed(passes.failure));
  const encodePage = async (rows: Iterable<R>, store: Store, index: number): Promise<Result<string | EncodedList>> => {
    // The store must not reuse the slot of a removed row while the list is being built.
    const held = store.hold();
    try {
      const page = await encodeList(rows, {
        encode: (row) => encode(row, store),
        yieldQueue: ports.yieldQueue,
        memory: request.memory,
        isShown: (row) => (isVisible(row, store) ? passes.value(row, store) : ok(false)),
        perPage: options.perPage,
        token: (row) => token(row, store),
        cancellation,
      });
      return page.ok ? ok(finish(page.value, index)) : page;
    } finally {
      held[Symbol.dispose]();
    }
  };
  let isChecked = false;
  const find = (store: Store): Result<Found> => {
    // The first call selects the rows at once, so that an invalid request fails without blocking. Later calls put that
    // off until the answer is encoded.
    const checked = isChecked ? undefined : listing.rows(store, request);
    isChecked = true;
    if (checked?.ok === false) return checked;
    const json: Found["json"] = (shownIndex) => {
      const rows = checked ?? listing.rows(store, request);
      return rows.ok ? encodePage(rows.value, store, shownIndex) : rows;
    };
    return ok({
      index: listing.index(store),
      json,
      ...(isKnown(listing, isVisible, store, request) && { isNew: false }),
    });
  };
  return answer({ watch: listing.watch(request), find, isSameForAll: listing.isSameForAll }, request, ports);
}

/**
 * Whether the caller already has the whole list. The index cannot tell, because it is that of the whole table. A new or
 * changed row shows in its own index, and a removed one in the number of rows, which the caller sends as `known_rows`.
 */
function isKnown<R, S>(
  { rows, modifyIndexOf }: Listing<R, S>,
  isVisible: (row: R, store: Store) => boolean,
  store: Store,
  request: ApiRequest,
): boolean {
  const { minIndex, filter, perPage, nextToken } = request.options;
  const knownRows = modifyIndexOf && parseUnsigned(request.query("known_rows") ?? "");
  if (!modifyIndexOf || knownRows === undefined || minIndex === 0 || store.restoration.index > minIndex) return false;
  if (filter !== "" || perPage > 0 || nextToken !== "") return false;
  const current = rows(store, request);
  if (!current.ok) return false;
  let count = 0;
  for (const row of current.value) {
    if (!isVisible(row, store)) continue;
    if (modifyIndexOf(row, store) > minIndex) return false;
    count++;
  }
  return count === knownRows;
}

/** Creates a handler that first parses its flags, and refuses the request if that fails. */
export function withFlags<F>(
  flags: (request: ApiRequest) => Result<F>,
  run: (request: ApiRequest, ports: HttpPorts, flags: F) => Promise<Reply>,
): Handler {
  return (request, ports) => {
    const parsed = flags(request);
    return parsed.ok ? run(request, ports, parsed.value) : failed(parsed.failure);
  };
}

export function required(value: string | undefined, message: string, field: string): Result<string> {
  return value === undefined || value === "" ? err("bad_request", message, { field }) : ok(value);
}
