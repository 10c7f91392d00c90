import { err, ok, type Result } from "#core/base";
import { compileFilter, filterFields } from "#core/filter";
import type { AclToken, AuthMethod, BindingRule } from "#core/model";
import { list, map, struct, text } from "#core/schema";
import type { Store } from "#core/store";
import { LABEL_LENGTH_MAX } from "#core/tokens";
import type { MappedClaims } from "./claims.ts";
import { fillPlaceholders, placeholdersOf } from "./name-template.ts";

type Selector = Result<{ test(claims: MappedClaims): Result<boolean> }>;

const SelectorInput = struct("SelectorInput", { value: map(1, text), list: map(2, list.of(text)) });
const selectors = new WeakMap<BindingRule, Selector>();

export function selectorOf(rule: BindingRule): Selector {
  if (rule.selector === "") return ok({ test: () => ok(true) });
  const selector = selectors.get(rule) ?? compileFilter(SelectorInput, rule.selector, { syntax: "", field: "" });
  selectors.set(rule, selector);
  return selector;
}

/**
 * Returns the token fields that all matching binding rules grant together. Roles and policies that do not exist are
 * left out.
 */
export function grantedToken(store: Store, method: AuthMethod, claims: MappedClaims): Result<Partial<AclToken>> {
  const values = new Map(Object.entries(claims.value).map(([name, value]) => [`value.${name}`, value]));
  values.set("auth_method_type", method.type).set("auth_method_name", method.name);
  const name = fillPlaceholders(method.tokenNameFormat, values).slice(0, LABEL_LENGTH_MAX);
  // Control characters are replaced, because users choose some of their claims, and operators see the name in a
  // terminal.
  const token = { name: name.replace(/[\p{Cc}\p{Cs}]/gu, "?"), global: method.tokenLocality === "global" };
  const rules = store.signIn
    .rulesOf(method.name)
    .filter((rule) => matches(rule, claims) && unmappedClaim(rule, method) === undefined);
  if (rules.some(({ bindType }) => bindType === "management")) return ok({ ...token, type: "management" });
  const policies = boundNames(rules, "policy", values).filter((policy) => store.policies.get(policy));
  const roles = boundNames(rules, "role", values).flatMap((role) => store.roles.named(role) ?? []);
  if (policies.length + roles.length > 0) return ok({ ...token, type: "client", policies, roles });
  return err("bad_request", "no role or policy bindings matched", {
    hint: "an operator must check the binding rules, and that their claims are mapped and their roles and policies exist; with VerboseLogging in the auth method, the server logs your claims",
  });
}

/**
 * Returns the first claim that a rule's selector uses and the auth method does not map. Without this check, a misspelt
 * selector such as `"guests" not in list.grups` would match every user.
 */
export function unmappedClaim({ selector }: BindingRule, { config }: AuthMethod): string | undefined {
  if (selector === "") return undefined;
  const namesIn = (kind: string | undefined): string[] =>
    Object.values((kind === "list" ? config?.listClaimMappings : config?.claimMappings) ?? {});
  return filterFields(selector)
    .find(([kind, name]) => name !== undefined && !namesIn(kind?.toLowerCase()).includes(name))
    ?.join(".");
}

/** Whether the rule's selector matches the claims. An invalid selector, or one that takes too long, does not match. */
function matches(rule: BindingRule, claims: MappedClaims): boolean {
  const selector = selectorOf(rule);
  const isMatch = selector.ok ? selector.value.test(claims) : selector;
  return isMatch.ok && isMatch.value;
}

/**
 * Returns the role or policy names that the rules bind. A rule is skipped if its bind name uses a missing or empty
 * claim. Otherwise, `admin${value.team}` would give `admin` to a user without a team.
 */
function boundNames(rules: readonly BindingRule[], type: string, values: ReadonlyMap<string, string>): string[] {
  const complete = rules.filter(
    (rule) => rule.bindType === type && placeholdersOf(rule.bindName).every((name) => values.get(name)),
  );
  return [...new Set(complete.map(({ bindName }) => fillPlaceholders(bindName, values)))];
}
