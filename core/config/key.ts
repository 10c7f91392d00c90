/**
 * The type of a configuration key. Blocks of the kind `labelled` may be repeated with different labels. A value of the
 * kind `any` is kept as written. `cores` is a list of processor cores, written as `0,2-4`. Blocks of the kind
 * `named` have no label and are distinguished by their argument `name`, which is "default" if it is missing.
 */
export type Key =
  | { readonly kind: "text" | "bool" | "int" | "float" | "duration" | "bytes" | "cores" | "list" | "map" | "any" }
  | { readonly kind: "choice"; readonly choices: readonly string[] }
  | { readonly kind: "block" | "labelled" | "named"; readonly keys: Keys };

export type Keys = { readonly [name: string]: Key };

type Value<K extends Key> = K extends { readonly kind: "block"; readonly keys: infer N extends Keys }
  ? Settings<N>
  : K extends { readonly kind: "labelled" | "named"; readonly keys: infer N extends Keys }
    ? Readonly<Record<string, Settings<N>>>
    : K extends { readonly kind: "text" | "choice" }
      ? string
      : K extends { readonly kind: "bool" }
        ? boolean
        : K extends { readonly kind: "int" | "float" | "bytes" }
          ? number
          : K extends { readonly kind: "duration" }
            ? DurationMs
            : K extends { readonly kind: "cores" }
              ? readonly number[]
              : K extends { readonly kind: "list" }
                ? readonly string[]
                : K extends { readonly kind: "map" }
                  ? Readonly<Record<string, string>>
                  : unknown;

/** Durations are in milliseconds. */
type DurationMs = number;

/** The settings of a block. Keys that were not set are absent. */
export type Settings<N extends Keys> = { readonly [K in keyof N]?: Value<N[K]> };

/** Settings by key, before they have a type. */
export type Tree = { readonly [name: string]: unknown };
