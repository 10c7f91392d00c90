import { err, type Failure, failure, ok, type Result } from "#core/base";
import type { Dependency } from "../data/dependency.ts";
import { type Answer, type Snapshot, snapshotOf } from "../data/snapshot.ts";
import type { ParsedTemplate } from "../dialects/template.ts";
import type { Host } from "../session/host.ts";
import { defaultLimits, type Limits } from "../session/limits.ts";
import { type FileWrite, Session } from "../session/session.ts";
import { failureOfFault, TemplateFault } from "../syntax/fault.ts";
import { redact, secretMarker, shownName } from "./redact.ts";

export interface RenderOptions {
  readonly host: Host;
  readonly limits?: Limits;
  readonly failsOnMissingKey?: boolean;
  /** The functions that the template may not call. `sprig_*` matches all names that start with `sprig_`. */
  readonly denied?: readonly string[];
}

/** The result of one rendering. `output` is undefined if a dependency is missing. */
export interface Pass {
  readonly output: string | undefined;
  readonly missing: readonly Dependency[];
  /** The position in the source at which each missing dependency was first requested, in UTF-16 units. */
  readonly missingAt: ReadonlyMap<string, number>;
  readonly used: readonly Dependency[];
  /** The names of the environment variables that were read. */
  readonly variables?: readonly string[];
  readonly writes: readonly FileWrite[];
  /** The output of debugging functions such as `spew_dump`. */
  readonly printed: string;
  readonly steps: number;
}

/** Renders a template with the answers that are known so far. The same arguments always give the same result. */
export function render(template: ParsedTemplate, snapshot: Snapshot, options: RenderOptions): Result<Pass> {
  const session = new Session({
    snapshot,
    host: options.host,
    limits: options.limits ?? defaultLimits,
    failsOnMissingKey: options.failsOnMissingKey ?? false,
    denied: denier(options.denied ?? []),
    queries: template.queries,
  });
  try {
    const output = outputOf(template, session);
    if (session.failed !== undefined)
      return {
        ok: false,
        failure: redact(failedDependency(session.failed).failure, secretsOf(session, snapshot), template.source),
      };
    const mark = secretMarker(secretsOf(session, snapshot));
    const missing = Array.from(session.missing.values(), mark);
    const used = Array.from(session.used.values(), mark);
    const { missingAt, writes, printed, steps } = session;
    const read = { missing, missingAt, used, variables: [...session.variables] };
    return ok({ output: missing.length === 0 ? output : undefined, ...read, writes, printed, steps });
  } catch (error) {
    return { ok: false, failure: redact(faultOf(error, template), secretsOf(session, snapshot), template.source) };
  }
}

function outputOf(template: ParsedTemplate, session: Session): string | undefined {
  try {
    return template.run(session);
  } catch (error) {
    if (session.lacksVariable) return undefined;
    throw error;
  }
}

function failedDependency({ dependency, message }: { readonly dependency: Dependency; readonly message: string }) {
  return err("unavailable", `${shownName(dependency)}: ${message}`);
}

function faultOf(error: unknown, { source, file }: ParsedTemplate): Failure {
  if (error instanceof TemplateFault) return failureOfFault(error, source, file);
  if (!(error instanceof RangeError)) throw error;
  if (/call stack/i.test(error.message))
    return failure("invalid", `${file}: execute: template: the template is nested too deeply`);
  if (/string length/i.test(error.message))
    return failure("invalid", `${file}: execute: template: the template produces a string that is too long`);
  throw error;
}

function secretsOf(session: Session, snapshot: Snapshot): readonly string[] {
  return [...session.used.values()].flatMap((dependency) => {
    const answer = snapshot.answerTo(dependency);
    return answer?.kind === "value" ? (answer.secrets ?? []) : [];
  });
}

function denier(names: readonly string[]): (name: string) => boolean {
  if (names.length === 0) return () => false;
  const exact = new Set(names);
  const prefixes = names.filter((name) => name.endsWith("*")).map((name) => name.slice(0, -1));
  return (name) => exact.has(name) || prefixes.some((prefix) => name.startsWith(prefix));
}

const PASSES_MAX = 100;

/**
 * Renders a template with a data source that can answer immediately. Each rendering can request new dependencies, so
 * the template is rendered repeatedly until the source has no new answers for it.
 */
export function renderWith(template: ParsedTemplate, source: Snapshot, options: RenderOptions): Result<Pass> {
  const known = new Map<string, Answer>();
  for (let passes = 0; passes < PASSES_MAX; passes++) {
    const pass = render(template, snapshotOf(known), options);
    if (!pass.ok) return pass;
    const before = known.size;
    for (const dependency of pass.value.used) {
      if (known.has(dependency.name)) continue;
      const answer = source.answerTo(dependency);
      if (answer?.kind === "error") return failedDependency({ dependency, message: answer.message });
      if (answer !== undefined) known.set(dependency.name, answer);
    }
    if (known.size === before) return pass;
  }
  return err(
    "invalid",
    `${template.file}: execute: the template asks for something new in each of ${PASSES_MAX} passes`,
  );
}
