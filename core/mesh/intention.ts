import { failure, FailureError, ownMember, type Result, resultOf } from "#core/base";
import { compileRegex } from "#core/values";

/** The maximum number of steps for all patterns of one decision about a call. Matching blocks the event loop. */
const DECISION_STEPS_MAX = 1_000_000;

export interface Intention {
  readonly ID: string;
  /** The namespace of the source. It is `default` if it is missing. */
  readonly SourceNS?: string;
  readonly SourceName: string;
  readonly DestinationName: string;
  readonly Action?: "allow" | "deny" | "";
  readonly Precedence: number;
  readonly Description?: string;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** HTTP permissions, which replace the action. Only newer versions of Consul have them. */
  readonly Permissions?: readonly IntentionPermission[] | null;
}

export interface IntentionPermission {
  readonly Action: "allow" | "deny";
  readonly HTTP?: {
    readonly PathExact?: string;
    readonly PathPrefix?: string;
    readonly PathRegex?: string;
    readonly Methods?: readonly string[] | null;
    readonly Header?:
      | readonly {
          readonly Name: string;
          readonly Present?: boolean;
          readonly Exact?: string;
          readonly Prefix?: string;
          readonly Suffix?: string;
          readonly Contains?: string;
          readonly Regex?: string;
          readonly IgnoreCase?: boolean;
          readonly Invert?: boolean;
        }[]
      | null;
  };
}

export const ANY_SOURCE = "*";

/** The callers to which an intention applies. The name, or both the name and the namespace, may be a wildcard. */
export type IntentionSource = Pick<Intention, "SourceNS" | "SourceName">;

/** Whether every caller that `narrow` stands for is also one that `wide` stands for. */
export function coversSource(wide: IntentionSource, narrow: IntentionSource): boolean {
  const covers = (own = "default", other = "default"): boolean => own === ANY_SOURCE || own === other;
  return covers(wide.SourceNS, narrow.SourceNS) && covers(wide.SourceName, narrow.SourceName);
}

/** A call to be allowed or denied: the calling service and, for HTTP, the request. */
export interface Call {
  readonly source: string;
  readonly sourceNamespace?: string;
  readonly request?: {
    readonly method: string;
    readonly path: string;
    readonly headers: Readonly<Record<string, string>>;
  };
}

export interface IntentionVerdict {
  readonly isAllowed: boolean;
  /** The intention that decided, or undefined if the default policy did. */
  readonly by: Intention | undefined;
}

/**
 * Decides whether a call is allowed, by the rules that Consul documents
 * (https://developer.hashicorp.com/consul/docs/connect/intentions). The intention with the highest precedence that
 * names the source decides; without one, the default policy does. If the intention has HTTP permissions, the first one
 * that matches the request decides, or the default policy if none matches. Permissions deny every call to a service
 * that does not use HTTP. The decision fails if a pattern cannot be evaluated, because that pattern might deny the call.
 */
export function decide(intentions: readonly Intention[], defaultAllow: boolean, call: Call): Result<IntentionVerdict> {
  return resultOf(() => verdictOf(intentions, defaultAllow, call));
}

function verdictOf(intentions: readonly Intention[], defaultAllow: boolean, call: Call): IntentionVerdict {
  const caller = { SourceNS: call.sourceNamespace ?? "default", SourceName: call.source };
  const by = intentions
    .toSorted((left, right) => right.Precedence - left.Precedence)
    .find((intention) => coversSource(intention, caller));
  if (!by) return { isAllowed: defaultAllow, by: undefined };
  if (!hasPermissions(by)) return { isAllowed: by.Action === "allow", by };
  const { request } = call;
  if (!request) return { isAllowed: false, by };
  const normal = { ...request, path: normalPath(request.path) };
  const patterns = new Patterns();
  const permission = by.Permissions?.find((each) => matchesPermission(each, normal, patterns));
  return { isAllowed: permission ? permission.Action === "allow" : defaultAllow, by };
}

export function hasPermissions({ Permissions: permissions }: Intention): boolean {
  return permissions !== undefined && permissions !== null && permissions.length > 0;
}

/** Whether any of the intentions has a permission that depends on the path of a request. */
export function hasPathRule(intentions: readonly Intention[]): boolean {
  return intentions.some(({ Permissions: permissions }) =>
    permissions?.some(({ HTTP: http }) => http?.PathExact || http?.PathPrefix || http?.PathRegex),
  );
}

function matchesPermission(
  { HTTP: http }: IntentionPermission,
  request: NonNullable<Call["request"]>,
  patterns: Patterns,
): boolean {
  if (!http) return true;
  const { PathExact: exact, PathPrefix: prefix, PathRegex: regex, Methods: methods, Header: headers } = http;
  const { path } = request;
  if (exact && path !== exact) return false;
  if (prefix && !path.startsWith(prefix)) return false;
  if (regex && !patterns.matchWhole(regex, path)) return false;
  if (methods && methods.length > 0 && !methods.includes(request.method)) return false;
  return (headers ?? []).every((header) =>
    matchesHeader(header, ownMember(request.headers, header.Name.toLowerCase()), patterns),
  );
}

/**
 * Returns the path of a request as Envoy compares it with permissions: without the query and dot segments, with single
 * slashes, and with unreserved characters unescaped.
 */
function normalPath(text: string): string {
  const path = (text.split("?", 1)[0] ?? "")
    .replace(/%(2[DE]|3\d|[46][1-9A-F]|[57][0-9A]|5F|7E)/gi, (escaped) => decodeURIComponent(escaped))
    .replaceAll("\\", "/");
  const segments = path.replace(/^\//, "").split("/");
  const kept: string[] = [];
  for (const [at, segment] of segments.entries()) {
    const isDots = segment === "." || segment === "..";
    if (segment === "..") kept.pop();
    if (!isDots) kept.push(segment);
    else if (at === segments.length - 1) kept.push("");
  }
  return `/${kept.join("/")}`.replace(/\/+/g, "/");
}

type HeaderRule = NonNullable<NonNullable<NonNullable<IntentionPermission["HTTP"]>["Header"]>[number]>;

/**
 * Matches a header as Envoy does. If the header is absent, only a rule about its presence can match; other rules do not
 * match, even if they are inverted.
 */
function matchesHeader(rule: HeaderRule, value: string | undefined, patterns: Patterns): boolean {
  if (rule.Present) return (value !== undefined) !== (rule.Invert === true);
  if (value === undefined) return false;
  return matchesValue(rule, value, patterns) !== (rule.Invert === true);
}

function matchesValue(rule: HeaderRule, value: string, patterns: Patterns): boolean {
  const fold = (text: string): string => (rule.IgnoreCase ? text.toLowerCase() : text);
  const given = fold(value);
  if (rule.Exact) return given === fold(rule.Exact);
  if (rule.Prefix) return given.startsWith(fold(rule.Prefix));
  if (rule.Suffix) return given.endsWith(fold(rule.Suffix));
  if (rule.Contains) return given.includes(fold(rule.Contains));
  return rule.Regex ? patterns.matchWhole(rule.Regex, value) : true;
}

/** Compiles and matches the patterns of one decision, which share a budget. */
class Patterns {
  #stepsLeft = DECISION_STEPS_MAX;

  matchWhole(pattern: string, text: string): boolean {
    const compiled = compileRegex(`^(?:${pattern})$`);
    if (!compiled.ok)
      refuse(
        `the intention's pattern ${JSON.stringify(pattern)} cannot be checked: ${compiled.failure.message}`,
        "simplify the pattern",
      );
    this.#spend(pattern.length + compiled.value.size);
    return compiled.value.test(text, (steps) => this.#spend(steps));
  }

  #spend(steps: number): void {
    this.#stepsLeft -= steps;
    if (this.#stepsLeft < 0)
      refuse(
        "the patterns of the intention take too long for this request",
        "check a shorter path and shorter headers, or simplify the patterns",
      );
  }
}

function refuse(message: string, hint: string): never {
  throw new FailureError(failure("bad_request", message, { hint }));
}
