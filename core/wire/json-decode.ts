import { ExactNumber, failure, type Failure, fromBase64, ok, type Result, Secret, setMember } from "#core/base";
import { type Field, type FieldType, type Struct, zeroOf } from "#core/schema";
import { keyedObject } from "./keyed-object.ts";
import { fieldNameOf, fieldsOf, type Form } from "./names.ts";
import { INSTANT_MAX_MS, parseTime } from "./time.ts";

/** Reads a parsed JSON value as a noun. The failure gives the path of a wrong value. */
export type JsonReader<T> = (value: unknown) => Result<T>;

class DecodeError extends Error {
  readonly failure: Failure;

  constructor(reason: Failure) {
    super(reason.message);
    this.failure = reason;
  }
}

type Reader = (value: unknown, path: string) => unknown;

const readers: Readonly<Record<Form, WeakMap<Struct, Reader>>> = { stored: new WeakMap(), draft: new WeakMap() };

/**
 * Creates a reader that follows Go's conventions: it ignores the case of names, skips unknown fields, and gives absent
 * and null fields their zero value. In the "draft" form such fields are null.
 */
export function jsonReader<T>(struct: Struct<T>, form?: "stored"): JsonReader<T>;
export function jsonReader<D>(struct: Struct<unknown, D>, form: "draft"): JsonReader<D>;
export function jsonReader<T>(struct: Struct<T>, form: Form = "stored"): JsonReader<T> {
  const read = readerOf(struct, form);
  return (value) => attempt(() => read(value, struct.name) as T);
}

/** Creates a reader for a value that is not a noun, such as a list of strings. */
export function jsonReaderOfType<T>(name: string, type: FieldType): JsonReader<T> {
  const read = readerOfType(type, "stored");
  return (value) => attempt(() => read(value, name) as T);
}

export function decodeJson<T>(struct: Struct<T>, value: unknown): Result<T> {
  return jsonReader(struct)(value);
}

function attempt<T>(read: () => T): Result<T> {
  try {
    return ok(read());
  } catch (error) {
    if (error instanceof DecodeError) return { ok: false, failure: error.failure };
    throw error;
  }
}

function readerOf(struct: Struct, form: Form): Reader {
  const known = readers[form].get(struct);
  if (known) return known;
  const nameOf = fieldNameOf(struct, form);
  const members = new Map<string, { readonly initial: () => unknown; readonly read: Reader }>();
  const read: Reader = (value, path) => {
    if (value === null) return null;
    if (typeof value !== "object" || Array.isArray(value)) throw mismatch(value, path, `a ${struct.name} object`);
    return readObject(value as Readonly<Record<string, unknown>>, path);
  };
  let blank: Readonly<Record<string, unknown>> | undefined;
  const readObject = (source: Readonly<Record<string, unknown>>, path: string): unknown => {
    blank ??= Object.fromEntries([...members].map(([name, { initial }]) => [name, initial()]));
    const result = { ...blank };
    for (const wire of Object.keys(source)) {
      const item = source[wire];
      const name = nameOf(wire);
      const member = name === undefined ? undefined : members.get(name);
      if (name !== undefined && member && item !== null) result[name] = member.read(item, `${path}.${wire}`);
    }
    return result;
  };
  readers[form].set(struct, read);
  for (const [name, field] of fieldsOf(struct, form))
    members.set(name, { initial: initialOf(field, form), read: fieldReader(field, form) });
  return read;
}

function initialOf(field: Field, form: Form): () => unknown {
  const inForm = { ...field, nullable: form === "stored" && field.nullable === true };
  return form === "stored" || field.draftZero ? () => zeroOf(inForm) : () => null;
}

function fieldReader(field: Field, form: Form): Reader {
  const read = readerOfType(field.type, form);
  return field.secret ? (value, path) => new Secret(read(value, path)) : read;
}

function readerOfType(type: FieldType, form: Form): Reader {
  switch (type.kind) {
    case "text":
      return (value, path) => (typeof value === "string" ? wellFormed(value) : refuse(value, path, "a string"));
    case "bool":
      return (value, path) => (typeof value === "boolean" ? value : refuse(value, path, "a boolean"));
    case "int":
      return readInt;
    case "duration":
      return readDuration;
    case "float":
      return readFloat;
    case "instant":
      return readInstant;
    case "time":
      return (value, path) =>
        (typeof value === "string" ? parseTime(value) : undefined) ?? refuse(value, path, "an RFC 3339 time");
    case "bytes":
      return readBytes;
    case "any":
      return (value) => value;
    case "list":
      return readListOf(elementReader(type.of, form));
    case "map":
      return readMapOf(elementReader(type.of, form));
    case "ref": {
      let read: Reader | undefined;
      return (value, path) => {
        read ??= readerOf(type.struct(), form);
        return read(value, path);
      };
    }
  }
}

/**
 * Replaces lone surrogates, as Go's decoder does. UTF-8 cannot store them, so two names that were checked as different
 * would otherwise be the same in the log.
 */
function wellFormed(text: string): string {
  return text.replace(/\p{Cs}/gu, "\ufffd");
}

function isNumber(value: unknown): value is number | ExactNumber {
  return typeof value === "number" || value instanceof ExactNumber;
}

function readFloat(value: unknown, path: string): number {
  if (!isNumber(value)) return refuse(value, path, "a number");
  return Number.isFinite(Number(value)) ? Number(value) : refuse(value, path, "a number that a 64-bit float can hold");
}

function readInt(value: unknown, path: string): number {
  if (typeof value === "number" && Number.isSafeInteger(value)) return value;
  return refuse(value, path, isNumber(value) ? "a whole number of at most 2^53" : "a whole number");
}

/**
 * Reads a duration in nanoseconds. A number beyond 2^53 is accepted only if a double can hold it exactly, as is the
 * case for a whole number of seconds up to about 146 years.
 */
function readDuration(value: unknown, path: string): number {
  if (typeof value === "number" && Number.isSafeInteger(value)) return value;
  const literal =
    value instanceof ExactNumber ? value.literal : Number.isInteger(value) ? BigInt(value as number).toString() : "";
  const isExact = /^-?\d{1,19}$/.test(literal) && BigInt(Number(literal)) === BigInt(literal);
  return isExact
    ? Number(literal)
    : refuse(value, path, "a whole number of nanoseconds that a 64-bit float can hold exactly");
}

/** Converts nanoseconds since 1970 to whole milliseconds, dropping the fraction. */
function readInstant(value: unknown, path: string): number {
  const isExact = value instanceof ExactNumber && /^-?\d+$/.test(value.literal);
  const timeMs = isExact
    ? Number(value.literal.slice(0, -6))
    : Number.isInteger(value)
      ? Math.trunc((value as number) / 1_000_000)
      : Number.NaN;
  return Math.abs(timeMs) <= INSTANT_MAX_MS ? timeMs : refuse(value, path, "nanoseconds since 1970, in 64 bits");
}

/**
 * Reads an element of a list or map. Null is refused in place of a noun, unless the declaration allows it, because code
 * that walks the list expects nouns.
 */
function elementReader(type: FieldType, form: Form): Reader {
  const read = readerOfType(type, form);
  if (type.kind !== "ref") return read;
  if (type.nullable) return (value, path) => (value === null ? null : read(value, path));
  return (value, path) => (value === null ? refuse(value, path, "an object") : read(value, path));
}

function readListOf(read: Reader): Reader {
  return (value, path) => {
    if (!Array.isArray(value)) return refuse(value, path, "a list");
    return value.map((item, index) => read(item, `${path}[${index}]`));
  };
}

function readMapOf(read: Reader): Reader {
  return (value, path) => {
    if (value === null || typeof value !== "object" || Array.isArray(value)) return refuse(value, path, "an object");
    const result = keyedObject();
    for (const [key, item] of Object.entries(value))
      setMember(result, wellFormed(key), read(item, `${path}[${JSON.stringify(key)}]`));
    return result;
  };
}

function refuse(value: unknown, path: string, expected: string): never {
  throw mismatch(value, path, expected);
}

function mismatch(value: unknown, path: string, expected: string): DecodeError {
  const found =
    value === null
      ? "null"
      : Array.isArray(value)
        ? "a list"
        : isNumber(value)
          ? `number ${String(value)}`
          : describe(value);
  return new DecodeError(failure("bad_request", `${path}: expected ${expected}, found ${found}`, { field: path }));
}

function describe(value: unknown): string {
  if (typeof value === "boolean") return String(value);
  return typeof value === "string" ? "a string" : "an object";
}

function readBytes(value: unknown, path: string): Uint8Array {
  if (typeof value !== "string") return refuse(value, path, "base64 text");
  const bytes = fromBase64(value);
  if (bytes !== undefined) return bytes;
  const illegal = value.search(/[^A-Za-z0-9+/]/);
  const at = illegal < 0 ? value.length : illegal;
  throw new DecodeError(failure("bad_request", `illegal base64 data at input byte ${at}`, { field: path }));
}
