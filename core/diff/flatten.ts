import type { Field, Struct } from "#core/schema";
import { wireName } from "#core/wire";

/**
 * The plain fields of a noun as strings, by their names in the API. Entries of a map are named like `Meta[key]`. Fields
 * that were not set are missing.
 */
export type Flat = ReadonlyMap<string, string>;

const empty: Flat = new Map();

export interface FlattenOptions {
  /** These fields are left out of the diff. Indexes, for example, are of no interest to the user. */
  readonly omitted?: ReadonlySet<string>;
  /** These lists of strings are shown as one field. */
  readonly joined?: ReadonlySet<string>;
  /** These fields are shown as `nil` when they are absent. */
  readonly shownNil?: ReadonlySet<string>;
}

const plainKinds = new Set(["text", "bool", "int", "float", "duration", "instant", "time"]);

export function flatten(noun: Struct, value: unknown, options: FlattenOptions = {}): Flat {
  if (value === null || value === undefined) return empty;
  const source = value as Readonly<Record<string, unknown>>;
  const flat = new Map<string, string>();
  for (const [name, field] of noun.entries) {
    if (options.omitted?.has(name)) continue;
    const wire = wireName(noun, name, field);
    const item = source[name];
    if (isTextMap(field)) addEntries(flat, wire, item);
    else if (options.joined?.has(name)) addJoined(flat, wire, item);
    else if (plainKinds.has(field.type.kind)) {
      if (item !== null && item !== undefined) flat.set(wire, String(item as string | number | boolean));
      else if (options.shownNil?.has(name)) flat.set(wire, "nil");
    }
  }
  return flat;
}

function isTextMap({ type }: Field): boolean {
  return type.kind === "map" && type.of.kind === "text";
}

function addEntries(flat: Map<string, string>, name: string, value: unknown): void {
  for (const [key, item] of Object.entries((value ?? {}) as object)) flat.set(`${name}[${key}]`, String(item));
}

function addJoined(flat: Map<string, string>, name: string, value: unknown): void {
  const items = (value ?? []) as readonly string[];
  if (items.length > 0) flat.set(name, items.join(","));
}

/** Flattens a value without a declared structure. The names look like `labels[0][owner]` and `args[1]`. */
export function flattenFree(value: unknown): Flat {
  const flat = new Map<string, string>();
  for (const [key, item] of Object.entries((value ?? {}) as object)) addFree(flat, key, item);
  return flat;
}

function addFree(flat: Map<string, string>, path: string, value: unknown): void {
  if (Array.isArray(value)) value.forEach((item, index) => addFree(flat, `${path}[${index}]`, item));
  else if (typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype)
    for (const [key, item] of Object.entries(value)) addFree(flat, `${path}[${key}]`, item);
  else flat.set(path, value === null ? "nil" : String(value as string | number | boolean));
}
