import type { FieldType, Struct } from "#core/schema";

const OBJECT_BYTES = 32;
const STRING_BYTES = 24;
const FIELD_BYTES = 8;
/** A list that has grown item by item keeps room for half as many items again, and for 16 more. */
const LIST_BYTES = 176;
const ITEM_BYTES = 12;
/** Users choose the names in a map, so V8 needs a table or a class of its own for each map. */
const MAP_BYTES = 64;
const ENTRY_BYTES = 88;
const ANY: FieldType = { kind: "any" };

/** Estimates the memory that a value needs in V8's heap after it has been decoded. `skipped` is a part to leave out. */
export function estimatedBytes<T extends object>(noun: Struct<T>, value: T, skipped?: object | null): number {
  let bytes = OBJECT_BYTES;
  for (const [name, { type }] of noun.entries) {
    const part: unknown = Reflect.get(value, name);
    bytes += FIELD_BYTES + (part && part !== skipped ? partBytes(type, part) : 0);
  }
  return bytes;
}

function partBytes(type: FieldType, value: unknown): number {
  if (typeof value === "string") return textBytes(value);
  if (typeof value !== "object" || value === null) return 0;
  if (type.kind === "ref") return estimatedBytes(type.struct() as Struct<object>, value);
  if (value instanceof Uint8Array) return OBJECT_BYTES + value.length;
  const of = type.kind === "list" || type.kind === "map" ? type.of : ANY;
  if (Array.isArray(value))
    return value.reduce<number>((sum, item) => sum + ITEM_BYTES + partBytes(of, item), LIST_BYTES);
  return Object.keys(value).reduce(
    (sum, name) => sum + ENTRY_BYTES + textBytes(name) + partBytes(of, Reflect.get(value, name)),
    MAP_BYTES,
  );
}

/** V8 needs two bytes for every character of a string as soon as one of them is outside Latin-1. */
function textBytes(text: string): number {
  return STRING_BYTES + text.length * (/[\u0100-\uffff]/.test(text) ? 2 : 1);
}
