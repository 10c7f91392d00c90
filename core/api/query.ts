import { err, ok, type Result } from "#core/base";

/** The query parameters that every read endpoint understands. */
export interface QueryOptions {
  /** The endpoint answers when the index of the result exceeds this one. If it is 0, the endpoint answers at once. */
  readonly minIndex: number;
  readonly waitMs: number;
  /** Whether any server may answer from its own state. The parameter `consistent` overrides `stale`. */
  readonly allowStale: boolean;
  readonly prefix: string;
  readonly filter: string;
  /** If this is 0, the result is not divided into pages. */
  readonly perPage: number;
  readonly nextToken: string;
  readonly reverse: boolean;
}

/** Returns the value of a query parameter. If the parameter is repeated, the first value counts. */
export type QueryText = (name: string) => string | undefined;

const WAIT_MAX_MS = 300_000;

export function parseQueryOptions(query: QueryText): Result<QueryOptions> {
  const waitMs = parseWait(query("wait"));
  if (waitMs === undefined) return err("bad_request", "Invalid wait time", { field: "wait" });
  const minIndex = parseUnsigned(query("index") ?? "0");
  if (minIndex === undefined) return err("bad_request", "Invalid index", { field: "index" });
  const stale = query("stale");
  const allowStale = stale === undefined ? false : stale === "" ? true : parseBool(stale);
  if (allowStale === undefined) {
    return err("bad_request", "Expect `true` or `false` for `stale` query string parameter", {
      field: "stale",
    });
  }
  const perPage = parseUnsigned(query("per_page") || "0");
  if (perPage === undefined)
    return err("bad_request", "Expect a number for `per_page` query string parameter", { field: "per_page" });
  return ok({
    minIndex,
    waitMs,
    allowStale: allowStale && query("consistent") === undefined,
    prefix: query("prefix") ?? "",
    filter: query("filter") ?? "",
    perPage,
    nextToken: query("next_token") ?? "",
    reverse: query("reverse") === "true",
  });
}

/** Reads a flag such as `resources`. If it is absent or empty, the default applies. */
export function queryBool(query: QueryText, name: string, byDefault = false): Result<boolean> {
  const value = query(name);
  if (value === undefined || value === "") return ok(byDefault);
  const parsed = parseBool(value);
  if (parsed !== undefined) return ok(parsed);
  return err("invalid", `Failed to parse value of "${name}" (${value}) as a bool: ${boolError(value)}`, {
    field: name,
  });
}

/** Accepts the same spellings as Go's strconv.ParseBool. */
export function parseBool(text: string): boolean | undefined {
  if (["1", "t", "T", "true", "TRUE", "True"].includes(text)) return true;
  if (["0", "f", "F", "false", "FALSE", "False"].includes(text)) return false;
  return undefined;
}

function boolError(value: string): string {
  return `strconv.ParseBool: parsing ${JSON.stringify(value)}: invalid syntax`;
}

export function parseUnsigned(text: string): number | undefined {
  if (!/^\d+$/.test(text)) return undefined;
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : undefined;
}

const unitMs: ReadonlyMap<string, number> = new Map(
  Object.entries({
    ns: 1e-6,
    us: 1e-3,
    µs: 1e-3,
    ms: 1,
    s: 1000,
    m: 60_000,
    h: 3_600_000,
  }),
);

/** Reads a Go duration such as `1m30s`. If it is absent or zero, the longest possible wait applies. */
function parseWait(text: string | undefined): number | undefined {
  if (text === undefined || text === "" || text === "0") return WAIT_MAX_MS;
  if (!/^(?:\d+(?:\.\d+)?(?:ns|us|µs|ms|s|m|h))+$/.test(text)) return undefined;
  const parts = [...text.matchAll(/(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h)/gy)];
  const total = parts.reduce(
    (sum, [, amount, unit]) => sum + Number(amount) * (unitMs.get(unit as string) as number),
    0,
  );
  return total === 0 ? WAIT_MAX_MS : Math.min(total, WAIT_MAX_MS);
}
