import type { Failure } from "#core/base";
import type { Dependency } from "../data/dependency.ts";

const LENGTH_MIN = 4;
export const SECRET_MARK = "[redacted]";
/** Replacing the shortest secrets makes a text at most this many times as long. */
const GROWTH_MAX = 4;

/**
 * Removes secrets from an error message. Secrets of fewer than four characters are only removed if they are a complete
 * quoted string, so that a secret `u` does not damage every word with that letter. Quoted strings that are not part of
 * the template's source are removed as well, because they may have been computed from a secret.
 */
export function redact(failure: Failure, secrets: readonly string[], source: string): Failure {
  const known = longestFirst(secretForms(secrets));
  if (known.length === 0) return failure;
  const cleaned = (text: string): string => replaceSecrets(redactDerived(text, source), known);
  return {
    ...failure,
    message: cleaned(failure.message),
    hint: failure.hint === undefined ? undefined : cleaned(failure.hint),
  };
}

/** Removes secrets from a string, such as the name of a dependency. */
export function withoutSecrets(text: string, secrets: readonly string[]): string {
  return replaceSecrets(text, longestFirst(secretForms(secrets).filter((form) => form.length <= text.length)));
}

/** Returns the name of a dependency for messages, without its own secrets and without the given ones. */
export function shownName(dependency: Dependency, others: readonly string[] = []): string {
  return withoutSecrets(withoutHash(dependency), [...(dependency.secrets ?? []), ...others]);
}

/**
 * Returns the name of a dependency without the hash of the parameters that it writes to Vault. Anyone who sees that
 * hash could use it to test guesses of a password.
 */
function withoutHash(dependency: Dependency): string {
  if (dependency.kind === "certificate") return `vault.pki(${dependency.path})`;
  return dependency.kind === "secret" && dependency.parameters ? `vault.write(${dependency.path})` : dependency.name;
}

/**
 * Returns a function that records in a dependency which of the given secrets occur in its name. A template may have
 * thousands of secrets and dependencies, so the secrets are indexed by their first characters and their length.
 */
export function secretMarker(secrets: readonly string[]): (dependency: Dependency) => Dependency {
  const forms = new Set(secretForms(secrets).filter((form) => form.length >= LENGTH_MIN));
  if (forms.size === 0) return (dependency) => dependency;
  const lengths = new Map<string, Set<number>>();
  for (const form of forms) {
    const start = form.slice(0, LENGTH_MIN);
    lengths.set(start, (lengths.get(start) ?? new Set<number>()).add(form.length));
  }
  return (dependency) => {
    const { name } = dependency;
    const found = new Set<string>();
    for (let at = 0; at + LENGTH_MIN <= name.length; at++)
      for (const length of lengths.get(name.slice(at, at + LENGTH_MIN)) ?? []) {
        const part = name.slice(at, at + length);
        if (forms.has(part)) found.add(part);
      }
    return found.size === 0 ? dependency : { ...dependency, secrets: [...found] };
  };
}

/**
 * Returns the secrets and the forms that they take when a template uses them in a path. A path is trimmed of whitespace
 * and slashes, and is cut off at the first `?` or `@`.
 */
export function secretForms(secrets: readonly string[]): string[] {
  const forms = new Set<string>();
  for (const secret of secrets)
    forms
      .add(secret)
      .add(trimmed(secret))
      .add(trimmed(secret.split(/[?@]/, 1)[0] ?? ""));
  forms.delete("");
  return [...forms];
}

/**
 * Removes whitespace and slashes from both ends. The pattern matches the part to keep, because searching for the
 * trailing characters with `$` would take quadratic time.
 */
function trimmed(text: string): string {
  return /[^\s/](?:.*[^\s/])?/s.exec(text)?.[0] ?? "";
}

function longestFirst(texts: readonly string[]): string[] {
  return texts.toSorted((left, right) => right.length - left.length);
}

/** Matches quoted strings. The closing quote may be missing, because long messages are cut off. */
const QUOTED = /"((?:[^"\\]|\\.)*)(?:"|$)|`([^`]*)(?:`|$)|(?<!\w)'([^']*)'/g;
/** Matches the error messages that end in an unquoted value. */
const UNQUOTED =
  /(can't iterate over|can't use|non-comparable type|improper constraint:|explode:|password template|out of range:|yaml:(?: line \d+:)?) .*/s;
/**
 * Finds where the reason begins in an error message: after `at <NODE>` for Go templates, after the position for
 * Handlebars.
 */
const REASON = />: |execute: template: :[\d:]+ (?!executing)/;

/**
 * Removes strings that may have been computed from a secret. Only the reason is searched, because the rest of the
 * message is quoted from the template's source.
 */
function redactDerived(text: string, source: string): string {
  const reason = text.search(REASON);
  if (reason === -1) return text;
  const shown = text.slice(reason).replace(QUOTED, (whole: string, ...found: unknown[]) => {
    const inner = found.slice(0, 3).find((one) => typeof one === "string") as string;
    const isHarmless = inner.length < 2 || source.includes(inner);
    return isHarmless ? whole : whole.charAt(0) + SECRET_MARK + whole.charAt(0);
  });
  return text.slice(0, reason) + shown.replace(UNQUOTED, `$1 ${SECRET_MARK}`);
}

/** Hides the whole text if it keeps growing, which happens when secrets match the marks of earlier ones. */
function replaceSecrets(text: string, secrets: readonly string[]): string {
  let cleaned = text;
  for (const secret of secrets) {
    cleaned = replaceSecret(cleaned, secret);
    if (cleaned.length > GROWTH_MAX * text.length) return SECRET_MARK;
  }
  return cleaned;
}

function replaceSecret(text: string, secret: string): string {
  let cleaned = text;
  // The escaped form is replaced first, because it may contain the plain one.
  for (const form of new Set([JSON.stringify(secret).slice(1, -1), secret]))
    cleaned =
      form.length >= LENGTH_MIN
        ? cleaned.replaceAll(form, SECRET_MARK)
        : cleaned.replaceAll(`"${form}"`, `"${SECRET_MARK}"`);
  return cleaned;
}
