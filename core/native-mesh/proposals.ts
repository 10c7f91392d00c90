/**
 * The checks before a change is proposed. The state machine must not apply the limit on patterns, because entries that
 * are already in a log have to keep their effect.
 */
import { err, ok, type Result } from "#core/base";
import { compileFilter } from "#core/filter";
import { MeshInstance } from "#core/model";
import type { Store } from "#core/store";
import { compileRegex } from "#core/values";
import { Entries } from "./entries.ts";
import { type EntryOf, type MeshEntry, parseEntry, refuseLongEntry } from "./entry.ts";
import type { routeMatch } from "./http-shapes.ts";
import { type SourceChange, withSource } from "./intentions.ts";

/** The maximum total size of the compiled patterns of a configuration entry, including those in subset filters. */
const PATTERNS_SIZE_MAX = 200_000;

/** Reads an entry as `parseEntry` does, and also limits its patterns. */
export function parseProposedEntry(json: string, namespace: string): Result<MeshEntry> {
  const entry = parseEntry(json, namespace);
  if (!entry.ok || patternSizes(entry.value).reduce((sum, size) => sum + size, 0) <= PATTERNS_SIZE_MAX) return entry;
  return err("bad_request", `the patterns of ${entry.value.Kind}/${entry.value.Name} are too large together`, {
    hint: `their total size may be ${PATTERNS_SIZE_MAX}; use fewer patterns or lower repeat counts, or match by prefix`,
  });
}

/** Checks the entry that a change would produce. The state machine decides whether the intention already exists. */
export function checkProposedSource(store: Store, change: SourceChange): Result<unknown> {
  if (change.json === "") return ok(undefined);
  const entries = new Entries(store, change.namespace);
  const entry = refuseLongEntry(change.json) ?? withSource(entries, { ...change, mayReplace: true });
  if (!entry.ok || !entry.value) return entry;
  // An operator must be able to deny calls even if the patterns of the other sources exceed the limit. The changed
  // source is the last one.
  const addsPatterns = sourceSizes(entry.value.Sources.slice(-1)).length > 0;
  return (addsPatterns ? parseProposedEntry : parseEntry)(JSON.stringify(entry.value), change.namespace);
}

function patternSizes(entry: MeshEntry): number[] {
  switch (entry.Kind) {
    case "service-intentions":
      return sourceSizes(entry.Sources);
    case "service-router":
      return (entry.Routes ?? []).flatMap((route) => matchSizes(route.Match?.HTTP));
    case "service-resolver":
      return Object.values(entry.Subsets ?? {})
        .flatMap((subset) => (subset.Filter ? compileFilter(MeshInstance, subset.Filter) : []))
        .map((filter) => (filter.ok ? filter.value.patternsSize : Infinity));
    default:
      return [];
  }
}

function sourceSizes(sources: EntryOf<"service-intentions">["Sources"]): number[] {
  return sources.flatMap((source) => source.Permissions ?? []).flatMap((permission) => matchSizes(permission.HTTP));
}

function matchSizes(match: ReturnType<typeof routeMatch> = {}): number[] {
  const rules = [...(match.Header ?? []), ...(match.QueryParam ?? [])];
  return [match.PathRegex, ...rules.map((rule) => rule.Regex)]
    .flatMap((pattern) => (pattern ? compileRegex(pattern) : []))
    .map((regex) => (regex.ok ? regex.value.size : Infinity));
}
