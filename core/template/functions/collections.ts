import type { TemplateFunction } from "../evaluation/function.ts";
import { refuse } from "../syntax/fault.ts";
import { sortedEntries } from "../values/order.ts";
import {
  ANY,
  GoMap,
  Int,
  isTrue,
  JsonNumber,
  kindOf,
  List,
  plainText,
  Struct,
  typeName,
  type Value,
} from "../values/value.ts";
import { group, listOf, mapOf } from "./define.ts";

const declare = group("Collections");

/** Whether a list has an element or a string has a substring. Values of different kinds are never equal: 1 is not "1". */
function has(container: Value, wanted: Value): boolean {
  if (typeof container === "string") return typeof wanted === "string" && container.includes(wanted);
  return container instanceof List && container.items.some((item) => isSame(item, wanted));
}

function isSame(item: Value, wanted: Value): boolean {
  if (item instanceof Int && wanted instanceof Int)
    return kindOf(item) === kindOf(wanted) && item.value === wanted.value;
  if (item instanceof JsonNumber && wanted instanceof JsonNumber) return item.text === wanted.text;
  // consul-template never finds booleans in a list, so this function does not either.
  return typeof item !== "boolean" && item === wanted;
}

function count(required: Value, list: Value): readonly [found: number, of: number] {
  const wanted = listOf(required);
  return [wanted.filter((item) => has(list, item)).length, wanted.length];
}

const PAIR = "*dependency.KeyPair";

function textField(value: Value, name: string): string {
  return value instanceof Struct ? plainText(value.values[name] ?? "") : "";
}

/**
 * Groups key pairs by the first segment of their keys. Inside a group, each pair is stored under the rest of its key.
 */
function byKey(pairs: Value): Value {
  const made = new GoMap({ key: "string", element: `map[string]${PAIR}` });
  for (const pair of listOfStructs(pairs, "byKey")) {
    const [first = "", ...rest] = textField(pair, "Key").split("/");
    if (rest.length === 0) continue;
    const inner = (made.get(first) as GoMap | undefined) ?? new GoMap({ key: "string", element: PAIR });
    const key = rest.join("/");
    inner.set(key, new Struct(pair.type, { ...pair.values, Key: key }));
    made.set(first, inner);
  }
  return made;
}

function listOfStructs(value: Value, name: string): readonly Struct[] {
  if (value == null) return [];
  if (!(value instanceof List) || value.items.some((item) => !(item instanceof Struct)))
    return refuse(`${name}: wrong argument type ${typeName(value)}`);
  return value.items as readonly Struct[];
}

/** Groups services by the keys that `keysOf` returns. Each group keeps the order of the services. */
function grouped(
  services: Value,
  name: string,
  keyType: "string" | "int",
  keysOf: (service: Struct) => readonly Value[],
): Value {
  const element = services instanceof List ? services.element : ANY;
  const made = new GoMap({ key: keyType, element: `[]${element}` });
  for (const service of listOfStructs(services, name)) {
    for (const key of keysOf(service)) {
      const before = made.get(key);
      made.set(key, new List([...(before instanceof List ? before.items : []), service], element));
    }
  }
  return made;
}

const PADDED_DIGITS = 5;

function metaKey(service: Struct, spec: string): string {
  const [name = "", type] = spec.split("|");
  const meta = service.values["ServiceMeta"];
  const value = meta instanceof GoMap ? meta.get(name) : undefined;
  if (type === "int") {
    const digits = value === undefined ? "0" : plainText(value);
    if (!/^[-+]?\d+$/.test(digits))
      return refuse(
        `cannot parse ${digits} as number : strconv.Atoi: parsing ${JSON.stringify(digits)}: invalid syntax`,
      );
    return String(Number(digits)).padStart(PADDED_DIGITS, "0");
  }
  if (value === undefined) return `_no_${name}_`;
  return plainText(value).replace(/[^\p{L}\p{Nd}_-]/gu, "_");
}

/** Turns key pairs into nested maps: the value of `a/b` becomes the entry `b` in the map `a`. */
function explodePairs(pairs: Value): Value {
  const made = new GoMap();
  for (const pair of listOfStructs(pairs, "explode"))
    nest(made, textField(pair, "Key").split("/"), pair.values["Value"]);
  return made;
}

function explodeMap(map: Value): Value {
  const made = new GoMap();
  for (const [key, value] of sortedEntries(mapOf(map))) nest(made, plainText(key).split("/"), value);
  return made;
}

function nest(into: GoMap, path: readonly string[], value: Value): void {
  const [first = "", ...rest] = path;
  if (rest.length === 0) {
    if (first !== "") into.set(first, value);
    return;
  }
  const existing = into.get(first);
  if (existing !== undefined && !(existing instanceof GoMap))
    return refuse(`explode: ${first}: is a value and has keys below it`);
  const inner = existing ?? new GoMap();
  into.set(first, inner);
  nest(inner, rest, value);
}

/** Merges the source into a copy of the target. If both have a map under the same key, these maps are merged too. */
function merged(target: GoMap, source: GoMap, overrides: boolean): GoMap {
  const made = target.copy();
  for (const [text, value] of source.entries) {
    const before = made.entries.get(text);
    if (before instanceof GoMap && value instanceof GoMap) made.entries.set(text, merged(before, value, overrides));
    else if (!made.entries.has(text) || !isTrue(before) || (overrides && isTrue(value)))
      made.set(source.keyOf(text), value);
  }
  return made;
}

const MAP = "map[string]interface {}";
const LIST = "[]interface {}";

export const collectionFunctions: readonly TemplateFunction[] = [
  declare(
    "contains",
    "any; any",
    "bool",
    "true if the list contains the element, or the string contains the part",
    ([wanted, list]) => has(list, wanted),
  ),
  declare("in", "any; any", "bool", "like contains, with the arguments in reverse order", ([list, wanted]) =>
    has(list, wanted),
  ),
  declare(
    "containsAll",
    `${LIST}; any`,
    "bool",
    "true if the second list contains all elements of the first",
    ([required, list]) => {
      const [found, of] = count(required, list);
      return found === of;
    },
  ),
  declare(
    "containsAny",
    `${LIST}; any`,
    "bool",
    "true if the second list contains any element of the first",
    ([required, list]) => count(required, list)[0] > 0,
  ),
  declare(
    "containsNone",
    `${LIST}; any`,
    "bool",
    "true if the second list contains no element of the first",
    ([required, list]) => count(required, list)[0] === 0,
  ),
  declare(
    "containsNotAll",
    `${LIST}; any`,
    "bool",
    "true if the second list lacks at least one element of the first",
    ([required, list]) => {
      const [found, of] = count(required, list);
      return found < of;
    },
  ),
  declare("byKey", "any", "map", "groups key pairs by the first segment of their keys", ([pairs]) => byKey(pairs)),
  declare("byTag", "any", "map", "groups services by tag", ([services]) =>
    grouped(services, "byTag", "string", ({ values }) => (values["Tags"] instanceof List ? values["Tags"].items : [])),
  ),
  declare("byPort", "any", "map", "groups services by port", ([services]) =>
    grouped(services, "byPort", "int", ({ values }) => [values["Port"]]),
  ),
  declare(
    "byMeta",
    "string; any",
    "map",
    "groups services by metadata keys; `|int` after a key pads numbers for sorting",
    ([keys, services]) =>
      grouped(services, "byMeta", "string", (service) => [
        plainText(keys)
          .split(",")
          .map((key) => metaKey(service, key))
          .join("_"),
      ]),
  ),
  declare("explode", "any", "map", "turns key pairs with paths as keys into nested maps", ([pairs]) =>
    explodePairs(pairs),
  ),
  declare("explodeMap", MAP, "map", "turns a map with paths as keys into nested maps", ([map]) => explodeMap(map)),
  declare(
    "mergeMap",
    `${MAP}; ${MAP}`,
    "map",
    "adds the entries of the second map that the first map lacks",
    ([target, source]) => merged(mapOf(target), mapOf(source), false),
  ),
  declare(
    "mergeMapWithOverride",
    `${MAP}; ${MAP}`,
    "map",
    "like mergeMap, but values of the second map win unless they are empty",
    ([target, source]) => merged(mapOf(target), mapOf(source), true),
  ),
];
