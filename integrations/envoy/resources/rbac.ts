import {
  ANY_SOURCE,
  certificateName,
  coversSource,
  hasPermissions,
  type Intention,
  type IntentionPermission,
  type IntentionSource,
} from "#core/mesh";
import { escapeRegex } from "#core/values";
import type { PermissionJson, PolicyJson, PrincipalJson, RBACJson } from "#envoy/envoy/config/rbac/v3/rbac";
import type { HeaderMatcherJson } from "#envoy/envoy/config/route/v3/route_components";

/**
 * Translates intentions to rules of Envoy's access control (RBAC). Consul's intentions have an order and Envoy's
 * policies have none, so each intention excludes the sources of all overlapping intentions with a higher precedence. If
 * calls are denied by default, the rules list who is allowed; if they are allowed by default, who is denied.
 */
export function rbacOf(
  intentions: readonly Intention[],
  {
    trustDomain,
    defaultAllow,
    isHttp,
  }: { readonly trustDomain: string; readonly defaultAllow: boolean; readonly isHttp: boolean },
): RBACJson {
  const wanted = defaultAllow ? "deny" : "allow";
  const policies: Record<string, PolicyJson> = {};
  const plain: PrincipalJson[] = [];
  const higher: IntentionSource[] = [];
  for (const intention of effective(intentions)) {
    const principal = principalOf(intention, higher, trustDomain);
    higher.push(intention);
    const permissions = hasPermissions(intention) && isHttp ? flatten(intention.Permissions ?? [], wanted) : undefined;
    if (permissions) {
      // If the permissions never differ from the default, no rule is needed. The source is still excluded from the
      // intentions with a lower precedence.
      if (permissions.length > 0)
        policies[`intentions-layer7-${Object.keys(policies).length}`] = { permissions, principals: [principal] };
    } else if (actionOf(intention) === wanted) plain.push(principal);
  }
  if (plain.length > 0) policies["intentions-layer4"] = { permissions: [{ any: true }], principals: plain };
  return { action: defaultAllow ? "DENY" : "ALLOW", policies };
}

/** Sorts intentions by precedence and removes those whose source is covered by one with a higher precedence. */
function effective(intentions: readonly Intention[]): Intention[] {
  const kept: Intention[] = [];
  for (const intention of intentions.toSorted((left, right) => right.Precedence - left.Precedence))
    if (!kept.some((higher) => coversSource(higher, intention))) kept.push(intention);
  return kept;
}

/**
 * Returns the action for whole connections. An intention with HTTP permissions denies the connection, because such
 * permissions cannot be checked for a service that does not use HTTP.
 */
function actionOf(intention: Intention): "allow" | "deny" {
  return !hasPermissions(intention) && intention.Action === "allow" ? "allow" : "deny";
}

function principalOf(source: IntentionSource, higher: readonly IntentionSource[], trustDomain: string): PrincipalJson {
  const own = identity(source, trustDomain);
  const overlapping = higher.filter((other) => coversSource(source, other));
  if (overlapping.length === 0) return own;
  const exceptions = overlapping.map((other): PrincipalJson => ({ notId: identity(other, trustDomain) }));
  return { andIds: { ids: [own, ...exceptions] } };
}

/** Matches the whole URI in the caller's certificate, in any datacenter. */
function identity(
  { SourceNS: namespace = "default", SourceName: service }: IntentionSource,
  trustDomain: string,
): PrincipalJson {
  const pattern = (name: string): string => (name === ANY_SOURCE ? "[^/]+" : escapeRegex(certificateName(name)));
  const regex = `spiffe://${escapeRegex(trustDomain)}/ns/${pattern(namespace)}/dc/[^/]+/svc/${pattern(service)}`;
  return { authenticated: { principalName: { safeRegex: { regex } } } };
}

/**
 * Returns rules for the requests to which the permissions give the wanted action. The first matching permission
 * decides, so each rule excludes the earlier permissions with the other action.
 */
function flatten(permissions: readonly IntentionPermission[], wanted: "allow" | "deny"): PermissionJson[] {
  const result: PermissionJson[] = [];
  const above: PermissionJson[] = [];
  for (const permission of permissions) {
    const rule = requestRule(permission);
    if (permission.Action !== wanted) above.push({ notRule: rule });
    else result.push(above.length === 0 ? rule : { andRules: { rules: [rule, ...above] } });
  }
  return result;
}

function requestRule({ HTTP: http }: IntentionPermission): PermissionJson {
  if (!http) return { any: true };
  const rules: PermissionJson[] = [];
  if (http.PathExact) rules.push({ urlPath: { path: { exact: http.PathExact } } });
  else if (http.PathPrefix) rules.push({ urlPath: { path: { prefix: http.PathPrefix } } });
  else if (http.PathRegex) rules.push({ urlPath: { path: { safeRegex: { regex: http.PathRegex } } } });
  for (const header of http.Header ?? []) rules.push({ header: headerMatch(header) });
  const methods = http.Methods ?? [];
  if (methods.length > 0)
    rules.push({
      header: { name: ":method", stringMatch: { safeRegex: { regex: methods.map(escapeRegex).join("|") } } },
    });
  const [only] = rules;
  if (!only) return { any: true };
  return rules.length === 1 ? only : { andRules: { rules } };
}

/** Translates Consul's match of a header, or of a query parameter with the same fields. */
export function headerMatch(match: {
  readonly Name: string;
  readonly Present?: boolean;
  readonly Exact?: string;
  readonly Prefix?: string;
  readonly Suffix?: string;
  readonly Contains?: string;
  readonly Regex?: string;
  readonly Invert?: boolean;
  readonly IgnoreCase?: boolean;
}): HeaderMatcherJson {
  const inverted = match.Invert ? { invertMatch: true } : {};
  const ignoreCase = match.IgnoreCase ? { ignoreCase: true } : {};
  const name = match.Name;
  if (match.Exact) return { name, stringMatch: { exact: match.Exact, ...ignoreCase }, ...inverted };
  if (match.Prefix) return { name, stringMatch: { prefix: match.Prefix, ...ignoreCase }, ...inverted };
  if (match.Suffix) return { name, stringMatch: { suffix: match.Suffix, ...ignoreCase }, ...inverted };
  if (match.Contains) return { name, stringMatch: { contains: match.Contains, ...ignoreCase }, ...inverted };
  if (match.Regex) return { name, stringMatch: { safeRegex: { regex: match.Regex } }, ...inverted };
  return { name, presentMatch: true, ...inverted };
}
