/**
 * A value that a template computes with. Templates can tell Go's types apart, so types that JavaScript lacks have
 * classes here. The common types are plain JavaScript values: a Go string is a string (see `bytes.ts` for bytes that
 * are not UTF-8), a float64 is a number, a bool is a boolean. `null` is an interface that holds nothing, and
 * `undefined` is the absence of any value.
 */
export type Value =
  | undefined
  | null
  | boolean
  | string
  | number
  | Int
  | Complex
  | JsonNumber
  | List
  | GoMap
  | Struct
  | NilPointer
  | Channel;

export type IntType =
  | "int"
  | "int32"
  | "int64"
  | "uint"
  | "uint8"
  | "uint64"
  | "time.Duration"
  | "time.Month"
  | "time.Weekday";

/** A Go integer. Its value is a bigint if a number cannot hold it exactly. */
export class Int {
  readonly type: IntType;
  readonly value: number | bigint;

  constructor(type: IntType, value: number | bigint) {
    this.type = type;
    this.value = value;
  }

  get isUnsigned(): boolean {
    return this.type.startsWith("uint");
  }
}

/** Creates a 64-bit integer. A value that does not fit wraps around, as it does in Go. */
export function intOf(type: IntType, value: bigint): Int {
  const wrapped = type.startsWith("uint") ? BigInt.asUintN(64, value) : BigInt.asIntN(64, value);
  const isSafe = wrapped <= 9_007_199_254_740_991n && wrapped >= -9_007_199_254_740_991n;
  return new Int(type, isSafe ? Number(wrapped) : wrapped);
}

export function int(value: number): Int {
  return new Int("int", value);
}

export class Complex {
  readonly real: number;
  readonly imaginary: number;

  constructor(real: number, imaginary: number) {
    this.real = real;
    this.imaginary = imaginary;
  }
}

/**
 * Go's `json.Number`: a number from a JSON answer that keeps its digits as they were written. Go treats it as a string.
 */
export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export const ANY = "interface {}";

/** A Go slice. `element` is the name of the type of its elements. */
export class List {
  readonly items: readonly Value[];
  readonly element: string;
  /** The name of the slice's own type, such as `dependency.ServiceTags`, if it has one. */
  readonly named: string | undefined;

  constructor(items: readonly Value[], element = ANY, named?: string) {
    this.items = items;
    this.element = element;
    this.named = named;
  }
}

export function strings(items: readonly string[], named?: string): List {
  return new List(items, "string", named);
}

/** A method that templates can call on a struct or a map. */
export interface Method {
  readonly params: readonly string[];
  readonly call: (self: never, args: readonly Value[]) => Value;
}

interface MapType {
  readonly key: string;
  readonly element: string;
  readonly named?: string;
  readonly methods?: Readonly<Record<string, Method>>;
}

const anyMap: MapType = { key: "string", element: ANY };
export const stringMap: MapType = { key: "string", element: "string" };
/** The type of the maps that YAML documents are read into. */
export const yamlMap: MapType = { key: ANY, element: ANY };

/**
 * A Go map. `entries` is keyed by strings: a string key is used as it is, and any other key is encoded as a string that
 * also names its type.
 */
export class GoMap {
  readonly type: MapType;
  readonly entries: Map<string, Value>;
  /** The original keys that are not strings, by their encoded form in `entries`. */
  readonly keys: Map<string, Value> = new Map();

  constructor(type: MapType = anyMap, entries: Iterable<readonly [string, Value]> = []) {
    this.type = type;
    this.entries = new Map(entries);
  }

  get(key: Value): Value {
    return this.entries.get(keyText(key));
  }

  has(key: Value): boolean {
    return this.entries.has(keyText(key));
  }

  set(key: Value, value: Value): void {
    const text = keyText(key);
    if (typeof key !== "string") this.keys.set(text, key);
    this.entries.set(text, value);
  }

  keyOf(text: string): Value {
    return this.keys.has(text) ? this.keys.get(text) : text;
  }

  copy(): GoMap {
    const made = new GoMap(this.type, this.entries);
    for (const [text, key] of this.keys) made.keys.set(text, key);
    return made;
  }
}

function keyText(key: Value): string {
  if (typeof key === "string") return key;
  if (key instanceof Int) return `\u0000${key.type}:${key.value}`;
  if (key instanceof JsonNumber) return `\u0000json.Number:${key.text}`;
  return `\u0000${typeof key}:${plainText(key)}`;
}

export interface StructType {
  /** The type's full name, such as `dependency.HealthService`. */
  readonly name: string;
  /** Whether templates receive a pointer to the struct. This changes how the value is printed and compared. */
  readonly isPointer: boolean;
  readonly fields: readonly string[];
  readonly methods?: Readonly<Record<string, Method>>;
  /** Returns the text of a struct that has a text form of its own, such as a time. */
  readonly show?: (self: Struct) => string;
  /** Returns the value that JSON, YAML and TOML encoders write instead of the struct's fields. */
  readonly encode?: (self: Struct) => Value;
}

export class Struct {
  readonly type: StructType;
  readonly values: Readonly<Record<string, Value>>;
  /** Data that the type's methods need and that templates cannot read as a field. */
  readonly inner: unknown;

  constructor(type: StructType, values: Readonly<Record<string, Value>>, inner?: unknown) {
    this.type = type;
    this.values = values;
    this.inner = inner;
  }
}

/** A nil pointer, slice or map whose type is known. */
export class NilPointer {
  readonly type: string;
  readonly fields: readonly string[];

  constructor(type: string, fields: readonly string[] = []) {
    this.type = type;
    this.fields = fields;
  }
}

/**
 * The channel of integers that the `loop` function returns: from `start` up to, but not including, `end`. The integers
 * are produced one at a time, so a long loop takes no memory.
 */
export class Channel {
  readonly start: number;
  readonly end: number;

  constructor(start: number, end: number) {
    this.start = start;
    this.end = end;
  }
}

export function mapTypeName(type: MapType): string {
  return type.named ?? `map[${type.key}]${type.element}`;
}

/** Returns the name of a value's Go type, as `%T` prints it and error messages show it. */
export function typeName(value: Value): string {
  if (value == null) return "<nil>";
  if (typeof value === "string") return "string";
  if (typeof value === "number") return "float64";
  if (typeof value === "boolean") return "bool";
  if (value instanceof Int) return value.type;
  if (value instanceof List) return value.named ?? `[]${value.element}`;
  if (value instanceof GoMap) return mapTypeName(value.type);
  if (value instanceof Struct) return (value.type.isPointer ? "*" : "") + value.type.name;
  if (value instanceof NilPointer) return value.type;
  if (value instanceof Complex) return "complex128";
  if (value instanceof JsonNumber) return "json.Number";
  return "<-chan int64";
}

export type Kind =
  | "invalid"
  | "bool"
  | "int"
  | "uint"
  | "float"
  | "complex"
  | "string"
  | "slice"
  | "map"
  | "struct"
  | "ptr"
  | "chan";

export function kindOf(value: Value): Kind {
  if (value == null) return "invalid";
  if (typeof value === "string" || value instanceof JsonNumber) return "string";
  if (typeof value === "number") return "float";
  if (typeof value === "boolean") return "bool";
  if (value instanceof Int) return value.isUnsigned ? "uint" : "int";
  if (value instanceof List) return "slice";
  if (value instanceof GoMap) return "map";
  if (value instanceof Struct) return value.type.isPointer ? "ptr" : "struct";
  if (value instanceof NilPointer)
    return value.type.startsWith("[]") ? "slice" : value.type.startsWith("map[") ? "map" : "ptr";
  return value instanceof Complex ? "complex" : "chan";
}

/**
 * Whether `if` and `with` treat a value as true. A value is false if it is the zero value of its type or an empty list
 * or map. A struct is always true.
 */
export function isTrue(value: Value): boolean {
  if (value == null || value === false || value === "" || value === 0) return false;
  if (value === true || typeof value === "string" || typeof value === "number") return true;
  if (value instanceof Int) return value.value !== 0;
  if (value instanceof List) return value.items.length > 0;
  if (value instanceof GoMap) return value.entries.size > 0;
  if (value instanceof Complex) return value.real !== 0 || value.imaginary !== 0;
  if (value instanceof JsonNumber) return value.text !== "";
  return !(value instanceof NilPointer);
}

/**
 * Converts a string, number or boolean, such as a field or a map key, to a string. Other values give an empty string.
 */
export function plainText(value: Value): string {
  if (typeof value === "string") return value;
  if (value instanceof JsonNumber) return value.text;
  if (value instanceof Int) return String(value.value);
  return typeof value === "number" || typeof value === "boolean" ? String(value) : "";
}
