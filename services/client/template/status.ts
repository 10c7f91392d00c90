import { relative } from "node:path";
import { TemplateSource, TemplateStatus } from "#core/model";
import { empty } from "#core/schema";
import { type Dependency, SECRET_MARK, secretForms, shownName, type TemplateSet, withoutSecrets } from "#core/template";
import { encodedPath } from "./consul-queries.ts";
import type { Item } from "./items.ts";
import type { Renderings } from "./renderings.ts";
import type { TaskWatches } from "./task-watches.ts";

/**
 * The maximum number of sources in the status of a task, divided evenly among its templates. The limit exists because
 * redacting secrets from their names is slow.
 */
const LISTED_SOURCES_MAX = 200;
/** The maximum of a text's length times the number of secrets that are searched in it. A job can choose both. */
const SEARCH_COST_MAX = 50_000_000;
/** A secret is searched only if the text contains this many of its first characters, and of its last ones. */
const END_LENGTH = 4;

export const ANONYMOUS_TEXT =
  "The task reads Consul without a token, so results may be empty; add task_identity to the consul block of the servers and run the job again";

interface Parts {
  readonly taskDirectory: string;
  readonly set: TemplateSet;
  readonly watches: TaskWatches;
  readonly renderings: Renderings;
  readonly unwritten: ReadonlyMap<string, string>;
  readonly obstacle: string | undefined;
}

/** Describes the templates of a task. All strings are redacted, because a template can build a path from a secret. */
export function statusOf(
  task: string,
  items: readonly Item[],
  parts: Parts,
  otherSecrets: readonly string[],
): TemplateStatus[] {
  const listedMax = Math.ceil(LISTED_SOURCES_MAX / items.length);
  const all = items.map((item) => describe(item, parts, listedMax));
  const texts = all.flatMap(({ changeReason, warning, sources }) => [
    warning,
    changeReason,
    ...(sources ?? []).map(({ name, problem }) => name + problem),
  ]);
  const clean = cleanerFor(texts.join("\n"), parts.set, otherSecrets);
  return all.map((status) => ({
    ...status,
    task,
    warning: clean(status.warning),
    changeReason: clean(status.changeReason),
    sources: (status.sources ?? []).map((source) => ({
      ...source,
      name: clean(source.name),
      problem: clean(source.problem),
    })),
  }));
}

/**
 * Returns a message about the first missing value that its source has refused to provide. Outages are left out, because
 * the node reports them separately.
 */
export function refusalText(set: TemplateSet, watches: TaskWatches): string[] {
  for (const dependency of set.missing) {
    const { problem } = watches.describe(dependency);
    if (problem === undefined || problem.code === "unavailable") continue;
    const text = `Cannot read ${shownName(dependency)}: ${withoutSecretsOf(dependency, problem.message)}`;
    return [cleanerFor(text, set, [])(text)];
  }
  return [];
}

export function expiryText(set: TemplateSet, dependency: Dependency, reason: string): string {
  const text = `Cannot replace ${shownName(dependency)}, and ${withoutSecretsOf(dependency, reason)}`;
  return cleanerFor(text, set, [])(text);
}

function withoutSecretsOf({ secrets = [] }: Dependency, text: string): string {
  return withoutSecrets(text, [...secrets, ...secrets.map(encodedPath)]);
}

/**
 * Returns a function that removes secrets from parts of `text`. That includes URL-encoded ones, since errors quote request
 * paths. If the search would block the agent, the function hides everything.
 */
function cleanerFor(text: string, { answers }: TemplateSet, others: readonly string[]): (part: string) => string {
  const read = [...answers.values()].flatMap((answer) => (answer.kind === "value" ? (answer.secrets ?? []) : []));
  const secrets = secretForms([...read, ...others]);
  const encoded = text.includes("%") ? secrets.map(encodedPath) : [];
  const pieces = new Set<string>();
  for (let at = 0; at < text.length; at++) pieces.add(text.slice(at, at + END_LENGTH));
  const possible = [...secrets, ...encoded].filter(
    (secret) =>
      secret.length < END_LENGTH || (pieces.has(secret.slice(0, END_LENGTH)) && pieces.has(secret.slice(-END_LENGTH))),
  );
  if (possible.length * text.length > SEARCH_COST_MAX) return (part) => part && SECRET_MARK;
  const found = possible.filter((secret) => text.includes(secret));
  return (part) => withoutSecrets(part, found);
}

function describe({ id, block, text, destination }: Item, parts: Parts, listedMax: number): TemplateStatus {
  const { taskDirectory, set, watches, renderings, unwritten } = parts;
  const { used, missing, isPending } = set.inspect(id);
  const missingNames = new Set(missing.map(({ name }) => name));
  const sources = used.map((dependency) => sourceOf(dependency, missingNames.has(dependency.name), watches));
  const isAnonymous = used.some((dependency) => watches.describe(dependency).isAnonymous);
  const change = renderings.history.marks[id]?.change;
  const isUntold = block.changeMode !== "noop" && renderings.history.isUntold(id);
  const delay = unwritten.get(id) ?? (isUntold ? parts.obstacle : undefined);
  const settledState = isPending || delay !== undefined ? "pending" : "current";
  return empty(TemplateStatus, {
    destination: relative(taskDirectory, destination),
    language: text.dialect,
    changeMode: block.once ? "once" : block.changeMode,
    state: missing.length > 0 ? "waiting" : settledState,
    renderings: renderings.last(id)?.count ?? 0,
    renderTimeMs: renderings.last(id)?.timeMs ?? change?.timeMs ?? 0,
    changeTimeMs: change?.timeMs ?? 0,
    changeReason: change?.reason ?? "",
    warning: delay ?? (isAnonymous ? ANONYMOUS_TEXT : ""),
    sourceCount: sources.length,
    sources: sources.sort((left, right) => rankOf(left) - rankOf(right)).slice(0, listedMax),
  });
}

/** Ranks sources with a problem first and those with a lease next, so that a truncated list still shows them. */
function rankOf({ state, leaseEndTimeMs }: TemplateSource): number {
  if (state !== "current") return 0;
  return leaseEndTimeMs ? 1 : 2;
}

function sourceOf(dependency: Dependency, isMissing: boolean, watches: TaskWatches): TemplateSource {
  const {
    problem,
    version,
    receiveTimeMs,
    leaseEvent = "",
    leaseEventTimeMs = 0,
    leaseEndTimeMs = 0,
  } = watches.describe(dependency);
  const knownState = problem ? "stale" : "current";
  return empty(TemplateSource, {
    name: shownName(dependency),
    state: isMissing ? "missing" : knownState,
    problem: problem ? withoutSecretsOf(dependency, problem.message) : "",
    version,
    receiveTimeMs,
    leaseEvent,
    leaseEventTimeMs: Math.round(leaseEventTimeMs),
    leaseEndTimeMs: Math.round(leaseEndTimeMs),
  });
}
