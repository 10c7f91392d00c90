import type { Secret } from "#core/base";
import type { Field, FieldOptions, Struct } from "./declaration.ts";

type Guarded<T, O extends FieldOptions> = O extends { readonly secret: true } ? Secret<T> : T;
type Nullable<T, O extends FieldOptions> = O extends { readonly nullable: true } ? T | null : T;
type DraftOf<T, O extends FieldOptions> = O extends { readonly draftZero: true } ? T : T | null;
type Stored<T, O extends FieldOptions> = O extends { readonly draftOnly: true } ? never : T;
type Drafted<D, O extends FieldOptions> = O extends { readonly storedOnly: true } ? never : D;
type Made<T, D, O extends FieldOptions> = Field<
  Stored<Nullable<Guarded<T, O>, O>, O>,
  Drafted<DraftOf<Guarded<D, O>, O>, O>
>;

function scalar<T>(kind: "text" | "bool" | "int" | "float" | "duration" | "instant" | "time" | "bytes" | "any") {
  return <const O extends FieldOptions>(number: number, options?: O): Made<T, T, O> => ({
    number,
    type: { kind },
    ...options,
  });
}

export const text = scalar<string>("text");

/** Declares a string that must be one of the given words. A misspelt word does not compile. */
export function word<const W extends readonly string[], const O extends FieldOptions>(
  number: number,
  words: W,
  options?: O,
): Made<W[number], W[number], O> {
  return { number, type: { kind: "text" }, words, ...options };
}

/**
 * Declares a string that should be one of the words in `W`. Other words are accepted too, because a newer version on
 * another machine may know more of them.
 */
export function openWord<W extends string>(number: number): Made<W, W, FieldOptions> {
  return { number, type: { kind: "text" } };
}

export const bool = scalar<boolean>("bool");
export const int = scalar<number>("int");
export const float = scalar<number>("float");
export const durationNs = scalar<number>("duration");
export const instantMs = scalar<number>("instant");
export const timeMs = scalar<number>("time");
export const bytes = scalar<Uint8Array>("bytes");
export const any = scalar<unknown>("any");

/**
 * Declares the elements of a list or map. A scalar is given by its constructor, a noun by `ref.of`, and a nested list
 * or map by `list.of` or `map.of`.
 */
type Element<T, D> = (number: number) => Field<T, D>;

/** Declares a list. Null and the empty list are different values, as in Nomad's API. */
export function list<T, D, const O extends FieldOptions>(
  number: number,
  of: Element<T, D>,
  options?: O,
): Field<Stored<readonly T[] | null, O>, Drafted<readonly NonNullable<D>[] | null, O>> {
  return { number, type: { kind: "list", of: of(0).type }, ...options };
}

/** Declares a map with string keys. It is written in the order of the keys. */
export function map<T, D, const O extends FieldOptions>(
  number: number,
  of: Element<T, D>,
  options?: O,
): Field<Stored<Readonly<Record<string, T>> | null, O>, Drafted<Readonly<Record<string, NonNullable<D>>> | null, O>> {
  return { number, type: { kind: "map", of: of(0).type }, ...options };
}

/**
 * Declares a field that holds another noun, as in `ref(3, () => Constraint)`. The target is a function so that nouns of
 * two files can refer to each other.
 */
export function ref<T, D, const O extends FieldOptions>(
  number: number,
  target: () => Struct<T, D>,
  options?: O,
): Made<T, D, O> {
  return { number, type: { kind: "ref", struct: target }, ...options };
}

/** Declares elements that are nouns. */
ref.of =
  <T, D>(target: () => Struct<T, D>): Element<T, D> =>
  (number) => ({ number, type: { kind: "ref", struct: target } });

/** Declares elements that are nouns or null. */
ref.ofNullable =
  <T, D>(target: () => Struct<T, D>): Element<T | null, D> =>
  (number) => ({ number, type: { kind: "ref", struct: target, nullable: true } });

/** Declares elements that are lists. */
list.of =
  <T, D>(of: Element<T, D>): Element<readonly T[], readonly NonNullable<D>[]> =>
  (number) =>
    list(number, of) as unknown as Field<readonly T[], readonly NonNullable<D>[]>;

/** Declares elements that are maps. */
map.of =
  <T, D>(of: Element<T, D>): Element<Readonly<Record<string, T>>, Readonly<Record<string, NonNullable<D>>>> =>
  (number) =>
    map(number, of) as unknown as Field<Readonly<Record<string, T>>, Readonly<Record<string, NonNullable<D>>>>;
