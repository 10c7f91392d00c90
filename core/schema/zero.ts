import { Secret } from "#core/base";
import type { Field, FieldType, Struct } from "./declaration.ts";

/** Returns the value of a field that was never set. */
export function zeroOf(field: Field): unknown {
  if (field.nullable) return null;
  const zero = zeroOfType(field.type);
  return field.secret ? new Secret(zero) : zero;
}

function zeroOfType(type: FieldType): unknown {
  switch (type.kind) {
    case "text":
      return "";
    case "bool":
      return false;
    case "int":
    case "float":
    case "duration":
    case "instant":
    case "time":
      return 0;
    case "bytes":
      return new Uint8Array(0);
    case "any":
    case "list":
    case "map":
      return null;
    case "ref":
      return empty(type.struct());
  }
}

/** Holds one blank value of each noun. Blank values are never changed, so a shallow copy is enough. */
const blanks = new WeakMap<Struct, Readonly<Record<string, unknown>>>();

/** Returns a noun whose fields have their zero value, except for those in `known`. */
export function empty<T>(noun: Struct<T>, known: Partial<T> = {}): T {
  return { ...blankOf(noun), ...known } as T;
}

function blankOf(noun: Struct): Readonly<Record<string, unknown>> {
  const made = blanks.get(noun);
  if (made) return made;
  // Use `Object.fromEntries`. V8 turns a large object that is filled in a loop into a hash table, which takes seven
  // times as long to copy.
  const blank = Object.fromEntries(noun.entries.map(([name, field]) => [name, zeroOf(field)]));
  blanks.set(noun, blank);
  return blank;
}

const blankDrafts = new WeakMap<Struct, Readonly<Record<string, unknown>>>();

function blankDraft(noun: Struct): Readonly<Record<string, unknown>> {
  const known = blankDrafts.get(noun);
  if (known !== undefined) return known;
  const blank = Object.fromEntries(
    noun.draftEntries.map(([name, field]) => [name, field.draftZero ? zeroOfType(field.type) : null]),
  );
  blankDrafts.set(noun, blank);
  return blank;
}

/** Returns a draft in which nothing was written, except for the fields in `known`. */
export function emptyDraft<D>(noun: Struct<unknown, D>, known?: Partial<D>): D {
  return { ...blankDraft(noun), ...known } as D;
}
