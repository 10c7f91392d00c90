/** Small readers from which the shapes of configuration entries are put together. */
import { failure, FailureError, nearest } from "#core/base";
import { formatDuration, parseDuration } from "#core/values";

/** Checks a value and returns its stored form. Throws a failure that names `path` if the value is wrong. */
export type Reader<T> = (value: unknown, path: string) => T;

type Readers = Readonly<Record<string, Reader<unknown>>>;
type Fields<R extends Readers, Required extends keyof R> = { readonly [K in keyof R]?: ReturnType<R[K]> } & {
  readonly [K in Required]: ReturnType<R[K]>;
};

const TEXT_MAX = 4096;
const ITEMS_MAX = 1000;
const WHOLE_MAX = 2 ** 32 - 1;

export function refuse(path: string, problem: string, hint?: string): never {
  throw new FailureError(
    failure("bad_request", `${path || "the entry"} ${problem}`, { field: path || undefined, hint }),
  );
}

export const text: Reader<string> = (value, path) => {
  if (typeof value !== "string") refuse(path, "must be a string");
  return value.length <= TEXT_MAX ? value : refuse(path, `is longer than ${TEXT_MAX} characters`);
};

export const flag: Reader<boolean> = (value, path) =>
  typeof value === "boolean" ? value : refuse(path, "must be true or false");

export function between(lowest: number, highest: number): Reader<number> {
  return (value, path) =>
    typeof value === "number" && value >= lowest && value <= highest
      ? value
      : refuse(path, `must be a number from ${lowest} to ${highest}`);
}

export function whole(lowest = 0, highest = WHOLE_MAX): Reader<number> {
  return checked(
    between(lowest, highest),
    (value, path) => Number.isInteger(value) || refuse(path, "must be a whole number"),
  );
}

/** Reads a duration such as `5s`, or a number of nanoseconds. Zero becomes the empty string, which means the default. */
export const duration: Reader<string> = (value, path) => {
  const valueNs = typeof value === "string" ? parseDuration(value) : value;
  if (typeof valueNs !== "number" || !Number.isSafeInteger(valueNs) || valueNs < 0)
    refuse(path, 'must be a duration that is not negative, such as "5s"');
  return valueNs === 0 ? "" : formatDuration(valueNs);
};

export function oneOf<const W extends string>(...words: readonly W[]): Reader<W> {
  return (value, path) => words.find((word) => word === value) ?? refuse(path, `must be one of ${words.join(", ")}`);
}

export function matching(pattern: RegExp, description: string): Reader<string> {
  return checked(text, (value, path) => pattern.test(value) || refuse(path, `must be ${description}`));
}

/** Adds a rule to a reader. The rule calls `refuse` if the value breaks it. */
export function checked<T>(read: Reader<T>, rule: (value: T, path: string) => unknown): Reader<T> {
  return (value, path) => {
    const result = read(value, path);
    rule(result, path);
    return result;
  };
}

/** Reads a list. A single object counts as a list with one item, because that is what one block in HCL becomes. */
export function listOf<T>(read: Reader<T>): Reader<readonly T[]> {
  return (value, path) => {
    const items = isObject(value) ? [value] : value;
    if (!Array.isArray(items)) refuse(path, "must be a list");
    if (items.length > ITEMS_MAX) refuse(path, `has more than ${ITEMS_MAX} items`);
    return items.map((item, at) => read(item, `${path}[${at}]`));
  };
}

/** Reads a list in which no two items have the same key. */
export function distinctListOf<T>(read: Reader<T>, keyOf: (item: T) => string): Reader<readonly T[]> {
  return checked(listOf(read), (items, path) => refuseRepeated(items.map(keyOf), path));
}

export function refuseRepeated(keys: readonly string[], path: string): void {
  const seen = new Set<string>();
  for (const key of keys) {
    if (seen.has(key)) refuse(path, `names ${JSON.stringify(key)} more than once`);
    seen.add(key);
  }
}

export function mapOf<T>(readKey: Reader<string>, read: Reader<T>): Reader<Readonly<Record<string, T>>> {
  return (value, path) => {
    const members = membersOf(value, path);
    refuseRepeated(
      members.map(([key]) => key),
      path,
    );
    return Object.fromEntries(
      members.map(([key, item]) => [readKey(key, `${path}.${key}`), read(item, `${path}.${key}`)]),
    );
  };
}

/**
 * Reads an object. As in Consul, `ConnectTimeout` may also be written as `connect_timeout`. Empty fields are dropped.
 * That includes unknown ones, because Consul prints every field that it knows, whether or not it is used.
 */
export function object<R extends Readers, const Required extends keyof R & string = never>(
  readers: R,
  ...required: readonly Required[]
): Reader<Fields<R, Required>> {
  const names = new Map(Object.keys(readers).map((name) => [plainName(name), name]));
  return (value, path) => {
    const fields = new Map<string, unknown>();
    for (const [written, member] of membersOf(value, path)) {
      const name = names.get(plainName(written));
      if (name === undefined && !isUnused(member)) refuseUnknown(path, written, Object.keys(readers));
      if (name === undefined || member === null || member === "") continue;
      if (fields.has(name)) refuse(below(path, name), "is set more than once");
      fields.set(name, (readers[name] as Reader<unknown>)(member, below(path, name)));
    }
    const used = Object.keys(readers).filter((name) => !isEmpty(fields.get(name)));
    for (const name of required) if (!used.includes(name)) refuse(below(path, name), "is required");
    return Object.fromEntries(used.map((name) => [name, fields.get(name)])) as Fields<R, Required>;
  };
}

/** Refuses an object that has fewer than `fewest` of these fields, or more than one. */
export function exclusive(fewest: 0 | 1, ...names: readonly string[]): (fields: object, path: string) => void {
  return (fields, path) => {
    const { length } = names.filter((name) => name in fields);
    if (length < fewest || length > 1)
      refuse(path, `must have ${fewest === 0 ? "at most" : "exactly"} one of ${names.join(", ")}`);
  };
}

/** Normalises a field name, so that `ConnectTimeout` and `connect_timeout` compare as equal. */
export function plainName(name: string): string {
  return name.replaceAll("_", "").toLowerCase();
}

/** Returns the members of an object. Repeated blocks in HCL become a list of objects, whose members are joined. */
export function membersOf(value: unknown, path: string): [string, unknown][] {
  const parts: readonly unknown[] = Array.isArray(value) ? value : [value];
  const members = parts.flatMap((part) => (isObject(part) ? Object.entries(part) : refuse(path, "must be an object")));
  return members.length <= ITEMS_MAX ? members : refuse(path, `has more than ${ITEMS_MAX} members`);
}

function refuseUnknown(path: string, written: string, known: readonly string[]): never {
  const meant = nearest(written, known);
  const hint = meant === undefined ? `the supported fields are ${known.join(", ")}` : `did you mean ${meant}?`;
  refuse(below(path, written), "is not a field that the native mesh supports", hint);
}

function below(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function isEmpty(value: unknown): boolean {
  return typeof value === "object" && value !== null ? Object.keys(value).length === 0 : !value && value !== 0;
}

function isUnused(value: unknown): boolean {
  return isObject(value) ? Object.values(value).every(isEmpty) : isEmpty(value) || value === 0;
}
