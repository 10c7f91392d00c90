import { ExactNumber, err, nearest, ok, ownMember, type Result } from "#core/base";
import { parseDuration } from "#core/values";

/** Reads the value of one key. `path` names the key in error messages. The value is undefined if the key is not set. */
export type Setting<T> = (value: unknown, path: string) => Result<T>;
/** The keys of a block, spelled as in a job file or a configuration. */
export type DeclaredSettings = Readonly<Record<string, Setting<unknown>>>;
export type SettingValues<S> = { readonly [K in keyof S]: S[K] extends Setting<infer T> ? T : never };

type Body = Readonly<Record<string, unknown>>;

/** Reads a block. `owner` names the block in the message about an unknown key, and is usually the driver's name. */
export function readSettings<S extends DeclaredSettings>(
  owner: string,
  declared: S,
  body: Body,
  prefix = "",
): Result<SettingValues<S>> {
  const unknown = Object.keys(body).find((key) => !Object.hasOwn(declared, key));
  if (unknown !== undefined) return err("invalid", unknownSetting(owner, declared, unknown));
  const values: Record<string, unknown> = {};
  for (const [key, read] of Object.entries(declared)) {
    const value = read(ownMember(body, key) ?? undefined, prefix + key);
    if (!value.ok) return value;
    values[key] = value.value;
  }
  return ok(values as SettingValues<S>);
}

export function unknownSetting(owner: string, declared: DeclaredSettings, key: string): string {
  const near = nearest(key, Object.keys(declared));
  return `${owner} has no setting "${key}"${near === undefined ? "" : `; did you mean "${near}"?`}`;
}

/**
 * Creates a setting from a function that converts a value, or returns undefined if the value is invalid. `expected`
 * completes the error message "KEY must be …".
 */
function converted<T, F>(expected: string, fallback: F, convert: (value: unknown) => T | undefined): Setting<T | F> {
  return (value, path) => {
    if (value === undefined) return ok(fallback);
    const result = convert(value);
    return result === undefined ? err("invalid", `${path} must be ${expected}`) : ok(result);
  };
}

function asText(value: unknown): string | undefined {
  if (typeof value === "string") return value;
  const isScalar = typeof value === "number" || typeof value === "boolean" || value instanceof ExactNumber;
  return isScalar ? String(value) : undefined;
}

function asTexts(value: unknown): readonly string[] | undefined {
  const texts = Array.isArray(value) ? value.map(asText) : undefined;
  return texts?.every((each) => each !== undefined) ? texts : undefined;
}

function isBody(value: unknown): value is Body {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof ExactNumber);
}

/**
 * Returns a value as a list of block bodies. A job may write `labels { … }`, which arrives as a list of objects, or
 * `labels = { … }`, which arrives as an object.
 */
function asBodies(value: unknown): readonly Body[] | undefined {
  const bodies: unknown[] = Array.isArray(value) ? value : [value];
  return bodies.every(isBody) ? bodies : undefined;
}

function asTextMap(value: unknown): Readonly<Record<string, string>> | undefined {
  const entries = asBodies(value)?.flatMap((body) => Object.entries(body).map(([key, item]) => [key, asText(item)]));
  const isValid = entries?.every(([, item]) => item !== undefined) === true;
  return isValid ? (Object.fromEntries(entries) as Record<string, string>) : undefined;
}

function asRanges(value: unknown): readonly { readonly first: number; readonly last: number }[] | undefined {
  const parts = asText(value)
    ?.split(",")
    .filter((part) => part.trim() !== "");
  const matches = parts?.map((part) => /^(\d+)(?:-(\d+))?$/.exec(part.trim()));
  const ranges = matches?.map((match) => ({ first: Number(match?.[1]), last: Number(match?.[2] ?? match?.[1]) }));
  return ranges?.every(({ first, last }) => first <= last) ? ranges : undefined;
}

const BOOLEANS = new Map(Object.entries({ true: true, 1: true, false: false, 0: false }));

function integer<F extends number | undefined>(fallback: F, min = 0, max = Number.MAX_SAFE_INTEGER) {
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  return converted(`a whole number ${range}`, fallback, (value) => {
    const number = Number(asText(value) || Number.NaN);
    return Number.isInteger(number) && number >= min && number <= max ? number : undefined;
  });
}

function durationMs(fallbackMs: number): Setting<number> {
  return converted('a duration such as "30s"', fallbackMs, (value) => {
    const durationNs = parseDuration(asText(value) ?? "");
    return typeof durationNs === "number" && durationNs >= 0 ? durationNs / 1e6 : undefined;
  });
}

function oneOf<const T extends string>(fallback: T, ...others: readonly T[]): Setting<T> {
  const choices = [fallback, ...others];
  const named = choices.filter((choice) => choice !== "").map((choice) => `"${choice}"`);
  return converted(named.join(" or "), fallback, (value) =>
    value === "" ? fallback : choices.find((choice) => choice === value),
  );
}

function blocks<S extends DeclaredSettings>(declared: S): Setting<readonly SettingValues<S>[]> {
  return (value, path) => {
    const bodies = asBodies(value ?? []);
    if (bodies === undefined) return err("invalid", `${path} must be a block`);
    const results = bodies.map((body) => readSettings(path, declared, body, `${path}.`));
    return results.find((each) => !each.ok) ?? ok(results.flatMap((each) => (each.ok ? [each.value] : [])));
  };
}

function block<S extends DeclaredSettings>(declared: S): Setting<SettingValues<S>> {
  return (value, path) => {
    const bodies = asBodies(value ?? []);
    if (bodies === undefined || bodies.length > 1) return err("invalid", `${path} must be a single block`);
    return readSettings(path, declared, bodies[0] ?? {}, `${path}.`);
  };
}

function isEmpty(value: unknown): boolean {
  return !value || (typeof value === "object" && Object.keys(value).length === 0);
}

function required<T>(read: Setting<T>): Setting<T> {
  return (value, path) => (isEmpty(value) ? err("invalid", `${path} must be set`) : read(value, path));
}

const unsupported: Setting<undefined> = (value, path) =>
  isEmpty(value) ? ok(undefined) : err("invalid", `this version does not support config.${path}`);

const ignored: Setting<undefined> = () => ok(undefined);

/** Returns the keys of a block that are set but have no effect. */
export function ignoredSettings(declared: DeclaredSettings, body: Body): string[] {
  return Object.keys(body).filter((key) => ownMember(declared, key) === ignored);
}

const isAbsoluteOrEmpty = (value: unknown): value is string =>
  typeof value === "string" && (value === "" || value.startsWith("/"));

/** The kinds of settings. Numbers and booleans may be written as strings, because interpolation produces strings. */
export const setting = {
  text: (fallback = ""): Setting<string> => converted("a string", fallback, asText),
  texts: (fallback: readonly string[] = []) => converted("a list of strings", fallback, asTexts),
  textMap: (): Setting<Readonly<Record<string, string>>> => converted("a map of strings", {}, asTextMap),
  bool: (fallback = false) => converted("true or false", fallback, (value) => BOOLEANS.get(asText(value) ?? "")),
  absolutePath: (): Setting<string> =>
    converted("an absolute path", "", (value) => (isAbsoluteOrEmpty(value) ? value : undefined)),
  integer,
  ranges: () => converted('numbers and ranges such as "0,10-15"', [], asRanges),
  durationMs,
  /** The first choice is the default. */
  oneOf,
  /** A block that may occur once. If it is missing, all its keys have their defaults. */
  block,
  blocks,
  required,
  /** A key of Nomad that is refused unless it is empty. */
  unsupported,
  /** A key of Nomad that is safe to ignore. */
  ignored,
};
