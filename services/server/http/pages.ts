import { err, ok, type Result, sortedLazily } from "#core/base";
import { rowKey, type RowTable, type SequencedTable } from "#core/store";
import { ALL_NAMESPACES, type ApiRequest } from "./request.ts";

const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;
const CREATION_TOKEN = /^\d{1,15}\.[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/** The key at which a request starts to iterate over an ordered table, and the direction. */
export interface Start {
  readonly from: string | undefined;
  readonly isReversed: boolean;
}

/** Reads the start of a list that is ordered by id. */
export function startById({ options }: ApiRequest): Result<Start> {
  return startOf(options, UUID);
}

/** Reads the start of a list that is ordered by creation, or by id if there is a prefix. */
export function startByCreation({ options }: ApiRequest): Result<Start> {
  return startOf(options, options.prefix === "" ? CREATION_TOKEN : UUID);
}

function startOf({ nextToken, reverse }: ApiRequest["options"], form: RegExp): Result<Start> {
  if (nextToken === "") return ok({ from: undefined, isReversed: reverse });
  return form.test(nextToken) ? ok({ from: nextToken.toLowerCase(), isReversed: reverse }) : wrongToken(nextToken);
}

export function wrongToken(token: string): Result<never> {
  return err("bad_request", `next_token ${JSON.stringify(token)} does not belong to this list`, {
    field: "next_token",
    hint: "send the value of the header X-Nomad-NextToken, and the other parameters of the same request",
  });
}

/** Returns the rows of a short, sorted list from `next_token` on, in the direction that the request wants. */
export function fromToken<T>(rows: readonly T[], tokenOf: (row: T) => string, { options }: ApiRequest): readonly T[] {
  const { nextToken, reverse } = options;
  const ordered = reverse ? rows.toReversed() : rows;
  if (nextToken === "") return ordered;
  return ordered.filter((row) => compareTokens(tokenOf(row), nextToken) * (reverse ? -1 : 1) >= 0);
}

/** Returns the rows of a table that is ordered by name, from `next_token` on. */
export function namedRows<T>(table: Pick<RowTable<T>, "clone">, { options }: ApiRequest): Result<Iterable<T>> {
  return ok(table.clone().values(options.prefix, { from: options.nextToken, isReversed: options.reverse }));
}

/** Reads the start of a list about one job, node or evaluation. Such a list is always ordered by creation. */
export function startInPart({ options }: ApiRequest): Result<Start> {
  return startOf(options, CREATION_TOKEN);
}

/** Orders the rows of a job by creation, and returns those from `next_token` on. */
export function createdRows<T extends Created>(rows: readonly T[], request: ApiRequest): Result<Iterable<T>> {
  const start = startInPart(request);
  if (!start.ok) return start;
  const [index, id = ""] = start.value.from?.split(".") ?? [];
  const [first, sign] = [{ createIndex: Number(index), id }, start.value.isReversed ? -1 : 1];
  const remaining = index === undefined ? rows : rows.filter((row) => compareCreation(row, first) * sign >= 0);
  return ok(sortedLazily(remaining, (left, right) => compareCreation(left, right) * sign));
}

/** Compares tokens by the index at their beginning, or as strings if they have none. */
function compareTokens(left: string, right: string): number {
  const [a, b] = [/^(\d+)\./.exec(left), /^(\d+)\./.exec(right)];
  const difference = a && b ? Number(a[1]) - Number(b[1]) : 0;
  return difference !== 0 ? difference : left < right ? -1 : left > right ? 1 : 0;
}

interface Created {
  readonly createIndex: number;
  readonly id: string;
}

/** Walks through a table by id if there is a prefix, and otherwise by creation. */
export function rowsFrom<T>(
  table: SequencedTable<T>,
  prefix: string,
  request: ApiRequest,
  namespace?: string,
): Result<Iterable<T>> {
  const start = startByCreation(request);
  if (!start.ok) return start;
  return ok(prefix === "" ? table.sequence(start.value, namespace) : table.clone().values(prefix, start.value));
}

/**
 * Walks through a table that is ordered by namespace and id. If the request covers all namespaces, its prefix is not
 * applied, so the calling code must check it.
 */
export function namespacedRows<T>(
  table: Pick<RowTable<T>, "clone">,
  { namespace, options }: ApiRequest,
): Result<Iterable<T>> {
  const { nextToken, prefix, reverse } = options;
  const dot = nextToken.indexOf(".");
  if (nextToken !== "" && dot < 1) return wrongToken(nextToken);
  const from = nextToken === "" ? undefined : rowKey(nextToken.slice(0, dot), nextToken.slice(dot + 1));
  const start = namespace === ALL_NAMESPACES ? "" : rowKey(namespace, prefix);
  return ok(table.clone().values(start, { from, isReversed: reverse }));
}

/** Returns the function that computes the pagination token of a row from `rowsFrom`. */
export function createdTokenOf({ options }: ApiRequest): (row: Created) => string {
  return options.prefix === "" ? creationToken : (row) => row.id;
}

/** Returns the pagination token of a row in a list that is ordered by creation. */
export function creationToken(row: Created): string {
  return `${row.createIndex}.${row.id}`;
}

export function byCreation<T extends Created>(rows: readonly T[]): T[] {
  return rows.toSorted(compareCreation);
}

function compareCreation(left: Created, right: Created): number {
  return left.createIndex - right.createIndex || (left.id < right.id ? -1 : left.id > right.id ? 1 : 0);
}

/** Refuses a string that is not the beginning of a UUID, with the same error messages as Nomad. */
export function checkIdPrefix(prefix: string, what = ""): Result<string> {
  const lookup = what === "" ? "" : `${what} lookup failed: `;
  const digits = prefix.replaceAll("-", "");
  if (digits.length % 2 !== 0)
    return err("invalid", `${lookup}index error: Input (without hyphens) must be even length`, {
      field: "prefix",
    });
  const wrong = /[^0-9a-fA-F]/.exec(digits)?.[0];
  if (wrong === undefined) return ok(prefix.toLowerCase());
  const code = (wrong.codePointAt(0) as number).toString(16).toUpperCase().padStart(4, "0");

  return err("invalid", `${lookup}index error: Invalid UUID: encoding/hex: invalid byte: U+${code} '${wrong}'`, {
    field: "prefix",
  });
}

/** Refuses an id that is not a whole UUID. */
export function checkId(id: string, what: string): Result<string> {
  if (id.length !== 36) return err("invalid", `${what} lookup failed: index error: UUID must be 36 characters`);
  const prefix = checkIdPrefix(id, what);
  return prefix.ok ? ok(id.toLowerCase()) : prefix;
}

/** Returns a test for rows in the namespace of the request, or in any if it wants all. */
export function isInNamespace({ namespace }: ApiRequest): (row: { readonly namespace: string }) => boolean {
  return namespace === ALL_NAMESPACES ? () => true : (row) => row.namespace === namespace;
}

/** Returns the namespace of the request, or undefined if it wants all. */
export function wantedNamespace({ namespace }: ApiRequest): string | undefined {
  return namespace === ALL_NAMESPACES ? undefined : namespace;
}
