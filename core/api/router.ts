import type { Endpoint, Method } from "./endpoint.ts";
import { type EndpointName, endpoints, enterpriseRoutes } from "./endpoints.ts";

export type PathParams = Readonly<Record<string, string>>;

/** The result of routing a request by its method and path. */
export type Route =
  | { readonly kind: "endpoint"; readonly name: EndpointName; readonly params: PathParams }
  | { readonly kind: "wrong-method" | "unknown" | "enterprise" };

interface Pattern {
  readonly section: string;
  readonly expression: RegExp;
  readonly names: readonly string[];
  /**
   * The length of the path before its first parameter. Patterns with a longer prefix are tried first, so
   * `/v1/node/pool/drain` means the pool `drain`, and not the drain of a node with the id `pool`.
   */
  readonly prefixLength: number;
  /**
   * If the prefixes are equally long, the pattern with more fixed characters is tried first. That is why
   * `/v1/job/a/allocations` means the allocations of job `a`, and not a job with the id `a/allocations`.
   */
  readonly weight: number;
  readonly byMethod: ReadonlyMap<string, EndpointName>;
  readonly kind: "endpoint" | "enterprise";
}

const patternsBySection = bySection(compile());

/**
 * Finds the endpoint for a method and a path as it was sent. It never throws.
 *
 * Ids may contain slashes: everything before a known suffix belongs to the id, so `/v1/job/a/b/allocations` means the
 * allocations of job `a/b`. An escaped slash always belongs to the id. Without this rule, nobody could stop a job whose
 * id is `a/allocations`.
 */
export function routeOf(method: string, path: string): Route {
  const route = match(method, path);
  return route.kind === "unknown" && path.includes("%") ? match(method, decodePath(path)) : route;
}

/** Decodes the escapes of a path, or of a part of it. A path with invalid escapes stays as it is. */
export function decodePath(path: string): string {
  if (!path.includes("%")) return path;
  try {
    return decodeURIComponent(path);
  } catch {
    return path;
  }
}

function match(method: string, path: string): Route {
  for (const pattern of patternsBySection.get(sectionOf(path)) ?? []) {
    const found = pattern.expression.exec(path);
    if (!found) continue;
    if (pattern.kind !== "endpoint") return { kind: pattern.kind };
    const name = pattern.byMethod.get(method);
    if (name === undefined) return { kind: "wrong-method" };
    const params = Object.fromEntries(
      pattern.names.map((param, index) => [param, decodePath(found[index + 1] as string)]),
    );
    return { kind: "endpoint", name, params };
  }
  return { kind: "unknown" };
}

/**
 * Returns a short prefix of a path, such as `/v1/jo`. Patterns are grouped by this prefix, so that a request is
 * compared with only a few of them. The prefix is too short to contain a parameter.
 */
function sectionOf(path: string): string {
  return path.startsWith("/v1/") ? path.slice(0, "/v1/jo".length) : "";
}

function bySection(patterns: readonly Pattern[]): ReadonlyMap<string, readonly Pattern[]> {
  const sections = new Map<string, Pattern[]>(patterns.map(({ section }) => [section, []]));
  for (const pattern of patterns) sections.get(pattern.section)?.push(pattern);
  return sections;
}

function compile(): readonly Pattern[] {
  const byPath = new Map<string, Map<string, EndpointName>>();
  for (const [name, endpoint] of Object.entries(endpoints) as [EndpointName, Endpoint][]) {
    const methods = byPath.get(endpoint.path) ?? new Map<string, EndpointName>();
    for (const method of endpoint.methods) methods.set(method satisfies Method, name);
    byPath.set(endpoint.path, methods);
  }
  const built = [...byPath].map(([path, byMethod]) => patternOf(path, byMethod, "endpoint"));
  const none = new Map<string, EndpointName>();
  const others = [
    ...enterpriseRoutes.map((path) => patternOf(path, none, "enterprise")),
    // Nomad's API answers unknown routes of the keyring and of CSI volumes as if the method was wrong.
    patternOf("/v1/operator/keyring/:rest+", none, "endpoint"),
    patternOf("/v1/volume/csi/:id/:rest+", none, "endpoint"),
  ];
  return [...built, ...others].toSorted(
    (left, right) => right.prefixLength - left.prefixLength || right.weight - left.weight,
  );
}

function patternOf(path: string, byMethod: ReadonlyMap<string, EndpointName>, kind: Pattern["kind"]): Pattern {
  const names: string[] = [];
  const source = path.replace(/:([a-z]+)(\+?)/g, (_, name: string, plus: string) => {
    names.push(name);
    // An id may be empty, because Nomad's API accepts that and answers that nothing was found.
    return plus === "+" ? "(.*)" : "([^/]*)";
  });
  const weight = path.replace(/:[a-z]+\+?/g, "").length + (names.length === 0 ? 1000 : 0);
  return {
    section: sectionOf(path),
    expression: new RegExp(`^${source.replaceAll(".", "\\.").replaceAll("(\\.*)", "(.*)")}$`, "s"),
    names,
    prefixLength: path.replace(/:.*/, "").length,
    weight,
    byMethod,
    kind,
  };
}
