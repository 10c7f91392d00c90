import { Namespace } from "#core/model";
import { encodeJson } from "#core/wire";

/** Encodes a namespace as Nomad's commands print it: with its fields in alphabetical order and without its hash. */
export function namespaceJson(namespace: Namespace): string {
  const fields = Object.entries(JSON.parse(encodeJson(Namespace, namespace)) as object).filter(
    ([name]) => name !== "Hash",
  );
  return JSON.stringify(Object.fromEntries(fields.toSorted(([left], [right]) => (left < right ? -1 : 1))));
}
