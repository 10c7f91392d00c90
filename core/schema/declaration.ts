/**
 * The type of a field. Some types differ between memory and the wire:
 * - `int` is a whole number, exact up to 2^53.
 * - `duration` is a number of nanoseconds, exact up to 2^53 (104 days).
 * - `instant` is milliseconds since 1970 in memory. On the wire it is nanoseconds, as in Nomad's API.
 * - `time` is milliseconds since 1970 in memory and RFC 3339 on the wire. The value 0 means "not set", which is the
 *   year 1 on the wire.
 * - `any` is JSON that Drover does not interpret. Numbers that a double cannot hold keep their literal form.
 */
export type FieldType =
  | { readonly kind: "text" | "bool" | "int" | "float" | "duration" | "instant" | "time" | "bytes" | "any" }
  | { readonly kind: "list" | "map"; readonly of: FieldType }
  | { readonly kind: "ref"; readonly struct: () => Struct; readonly nullable?: boolean };

export interface FieldOptions {
  /** The value may be `null`, in memory and on the wire. Lists and maps may always be null. */
  readonly nullable?: boolean;
  /** JSON leaves the field out if it has its zero value. */
  readonly omitEmpty?: boolean;
  /** The value never appears in logs, diffs or events. It is written to JSON only by `encodeJsonWithSecrets`. */
  readonly secret?: boolean;
  /** The bytes of this field are read as a view of the message instead of a copy. Code that keeps them must copy them. */
  readonly borrowed?: boolean;
  /**
   * In a draft (a job as its author wrote it), a field that was left out is normally null. With this option it has its
   * zero value instead, because the type in Nomad's API client cannot express null there.
   */
  readonly draftZero?: boolean;
  /** The field exists only in drafts. The stored form expresses the same thing in another way. */
  readonly draftOnly?: boolean;
  /** The field exists only in the stored form. */
  readonly storedOnly?: boolean;
  /** The field has this name in the JSON of a draft, if Nomad's API client spells it differently. */
  readonly draftName?: string;
  /** The JSON of a draft leaves the field out if it is null. */
  readonly draftOmitEmpty?: boolean;
}

/**
 * A declared field. `T` is the type of its value in memory, and `D` the type in a draft. `never` means that the field
 * does not exist there. Both parameters exist only for type inference.
 */
export interface Field<T = unknown, D = unknown> extends FieldOptions {
  /** Identifies the field in the binary form. Never change or reuse a number. */
  readonly number: number;
  readonly type: FieldType;
  /** Lists the allowed words, if the string must be one of them. The empty string means "not set". */
  readonly words?: readonly string[];
  readonly __type?: T;
  readonly __draft?: D;
}

/**
 * A declared noun. `T` is its type in memory. `D` is its type in a draft, where fields that the author left out are
 * null. The fields keep the order in which Nomad's API writes them.
 */
export interface Struct<out T = unknown, out D = unknown> {
  readonly name: string;
  readonly entries: readonly (readonly [name: string, field: Field])[];
  /** Lists the fields that a draft has. */
  readonly draftEntries: readonly (readonly [name: string, field: Field])[];
  field(name: string): Field | undefined;
  readonly __type?: T;
  readonly __draft?: D;
}
