import { err, type Result, resultOf } from "#core/base";
import { parseJson } from "#core/wire";
import { entryShapes } from "./entry-shapes.ts";
import { membersOf, oneOf, plainName, refuse, refuseRepeated } from "./shape.ts";

export type EntryKind = keyof typeof entryShapes;
export type EntryOf<K extends EntryKind> = ReturnType<(typeof entryShapes)[K]> & { readonly Kind: K };
/** A configuration entry in Consul's format. */
export type MeshEntry = { readonly [K in EntryKind]: EntryOf<K> }[EntryKind];

export const entryKinds = Object.keys(entryShapes) as readonly EntryKind[];

const ENTRY_LENGTH_MAX = 64 * 1024;

/** A place in an entry that sends traffic to a service. */
interface Destination {
  readonly Service?: string | undefined;
  readonly Namespace?: string | undefined;
}

/** Reads an entry for a namespace from JSON, and checks everything that does not depend on other entries. */
export function parseEntry(json: string, namespace: string): Result<MeshEntry> {
  const parsed = refuseLongEntry(json) ?? parseJson(json);
  return parsed.ok ? resultOf(() => readEntry(parsed.value, namespace)) : parsed;
}

export function refuseLongEntry(json: string): Result<never> | undefined {
  if (json.length <= ENTRY_LENGTH_MAX) return undefined;
  return err("too_large", `an entry may have at most ${ENTRY_LENGTH_MAX} characters`, {
    hint: "remove descriptions, or let a wildcard stand for several sources",
  });
}

export function parseEntryKind(kind: string): Result<EntryKind> {
  return resultOf(() => oneOf(...entryKinds)(kind, "Kind"));
}

function readEntry(value: unknown, namespace: string): MeshEntry {
  const kind = membersOf(value, "").find(([name]) => plainName(name) === "kind")?.[1];
  const entry = entryShapes[oneOf(...entryKinds)(kind, "Kind")](value, "") as MeshEntry;
  if ((entry.Namespace ?? namespace) !== namespace)
    refuse("Namespace", `is not ${JSON.stringify(namespace)}, which the request names`, "remove one of the two");
  for (const [path, { Namespace: other = namespace }] of destinationsOf(entry))
    if (other !== namespace)
      refuse(
        `${path}.Namespace`,
        "must be the namespace of the entry",
        "let the caller name the other namespace in an upstream",
      );
  if (entry.Kind === "service-intentions")
    refuseRepeated(
      entry.Sources.map((source) => `${source.Namespace ?? namespace}/${source.Name}`),
      "Sources",
    );
  return entry;
}

/** Returns the services to which an entry sends traffic, apart from its own. */
export function referencesOf(entry: MeshEntry): string[] {
  return [...new Set(destinationsOf(entry).flatMap(([, { Service: service }]) => service ?? []))];
}

function destinationsOf(entry: MeshEntry): [path: string, Destination][] {
  const named = (services: readonly { Name: string; Namespace?: string }[] = []): Destination[] =>
    services.map((each) => ({ Service: each.Name, Namespace: each.Namespace }));
  switch (entry.Kind) {
    case "service-router":
      return (entry.Routes ?? []).map((route, at) => [`Routes[${at}].Destination`, route.Destination ?? {}]);
    case "service-splitter":
      return numbered("Splits", entry.Splits);
    case "service-resolver":
      return [
        ["Redirect", entry.Redirect ?? {}],
        ...Object.entries(entry.Failover ?? {}).flatMap(([subset, failover]): [string, Destination][] => [
          [`Failover.${subset}`, failover],
          ...numbered(`Failover.${subset}.Targets`, failover.Targets ?? []),
        ]),
      ];
    case "ingress-gateway":
      return (entry.Listeners ?? []).flatMap((each, at) => numbered(`Listeners[${at}].Services`, named(each.Services)));
    case "terminating-gateway":
      return numbered("Services", named(entry.Services));
    default:
      return [];
  }
}

function numbered(path: string, destinations: readonly Destination[]): [string, Destination][] {
  return destinations.map((each, at) => [`${path}[${at}]`, each]);
}
