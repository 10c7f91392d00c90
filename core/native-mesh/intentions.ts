import { err, ok, type Result, resultOf } from "#core/base";
import { ANY_SOURCE, type Intention } from "#core/mesh";
import { parseJson } from "#core/wire";
import type { Entries } from "./entries.ts";
import type { EntryOf } from "./entry.ts";
import { intentionSource } from "./entry-shapes.ts";

type Source = EntryOf<"service-intentions">["Sources"][number];

/** An intention of the native mesh, which names both namespaces. */
export interface NativeIntention extends Intention {
  readonly SourceNS: string;
  readonly DestinationNS: string;
}

/** Returns the intentions that apply to calls to a service, with the highest precedence first. */
export function intentionsFor(entries: Entries, destination: string): NativeIntention[] {
  return [...new Set([destination, ANY_SOURCE])].flatMap((name) => {
    const entry = entries.get("service-intentions", name);
    return entry ? intentionsIn(entry, entries.namespace) : [];
  });
}

export function intentionsIn(entry: EntryOf<"service-intentions">, namespace: string): NativeIntention[] {
  const intentions = entry.Sources.map(({ Name: name, Namespace: own = namespace, ...rest }) => ({
    ID: "",
    SourceNS: own,
    SourceName: name,
    DestinationNS: namespace,
    DestinationName: entry.Name,
    ...rest,
    // The precedence is the same as in Consul. An exact destination counts for more than an exact source.
    Precedence: (entry.Name === ANY_SOURCE ? 6 : 9) - [own, name].filter((each) => each === ANY_SOURCE).length,
  }));
  return intentions.toSorted((left, right) => right.Precedence - left.Precedence);
}

/** Splits `NAME` or `NAMESPACE/NAME`. */
export function splitServiceName(
  text: string,
  namespace: string,
): { readonly namespace: string; readonly name: string } {
  const at = text.indexOf("/");
  return at < 0 ? { namespace, name: text } : { namespace: text.slice(0, at), name: text.slice(at + 1) };
}

/** A change to one source of a `service-intentions` entry. */
export interface SourceChange {
  readonly namespace: string;
  readonly destination: string;
  /** `NAME` or `NAMESPACE/NAME`. */
  readonly source: string;
  /** The other fields of the source in JSON, or the empty string if the source is removed. */
  readonly json: string;
  readonly mayReplace: boolean;
}

/** Returns the entry after a change to one of its sources, or undefined if no source is left. */
export function withSource(entries: Entries, change: SourceChange): Result<EntryOf<"service-intentions"> | undefined> {
  const { namespace, name } = splitServiceName(change.source, change.namespace);
  const entry = entries.get("service-intentions", change.destination);
  const before = entry?.Sources ?? [];
  const others = before.filter((each) => each.Name !== name || (each.Namespace ?? change.namespace) !== namespace);
  const [exists, label] = [others.length < before.length, `the intention ${change.source} => ${change.destination}`];
  if (change.json === "" && !exists)
    return err("not_found", `${label} does not exist`, { hint: "`drover intention list` shows all intentions" });
  if (change.json !== "" && exists && !change.mayReplace)
    return err("conflict", `${label} already exists`, { hint: "add -replace to change it" });
  const added = change.json === "" ? ok([]) : readSource(change.json, { Name: name, Namespace: namespace });
  if (!added.ok) return added;
  const sources = [...others, ...added.value];
  return ok(
    sources.length === 0
      ? undefined
      : { Kind: "service-intentions", Name: change.destination, ...entry, Sources: sources },
  );
}

function readSource(json: string, names: object): Result<Source[]> {
  const parsed = parseJson(json);
  return parsed.ok ? resultOf(() => [intentionSource([names, parsed.value], "Source")]) : parsed;
}
