import { err, type Result } from "#core/base";
import type { BindingRule } from "#core/model";
import type { Store } from "#core/store";
import { firstRefusal, LABEL_LENGTH_MAX, NAME_FORM, NAME_HINT } from "#core/tokens";
import { selectorOf, unmappedClaim } from "./bind.ts";
import { fillPlaceholders, placeholdersOf, unknownPlaceholder } from "./name-template.ts";

const BINDING_RULES_MAX = 4096;

/**
 * Fills the empty fields of an update from the stored rule. The description and the selector are not filled, because an
 * update may clear them on purpose.
 */
export function completedRule(sent: BindingRule, known: BindingRule = sent): BindingRule {
  return {
    ...sent,
    authMethod: sent.authMethod || known.authMethod,
    bindType: sent.bindType || known.bindType,
    bindName: sent.bindName || known.bindName,
  };
}

export function checkBindingRule({ signIn }: Store, rule: BindingRule): Result<never> | undefined {
  const { authMethod, bindType, bindName } = rule;
  const [method, known, selector] = [signIn.methods.get(authMethod), signIn.rules.get(rule.id), selectorOf(rule)];
  const unknown = method && unknownPlaceholder(bindName, method.config);
  const unmapped = method && selector.ok ? unmappedClaim(rule, method) : undefined;
  const sample = fillPlaceholders(bindName, new Map(placeholdersOf(bindName).map((name) => [name, "x"])));
  const isManagement = bindType === "management";
  return firstRefusal("binding rule", [
    [authMethod === "", "auth method is missing"],
    [
      known !== undefined && known.authMethod !== authMethod,
      "the auth method of a rule cannot change",
      "create a new rule",
    ],
    [rule.description.length > LABEL_LENGTH_MAX, `description longer than ${LABEL_LENGTH_MAX}`],
    [
      !isManagement && bindType !== "role" && bindType !== "policy",
      `unsupported bind type: ${JSON.stringify(bindType)}`,
      "use role, policy or management",
    ],
    [isManagement && bindName !== "", "bind name should be empty", "create a new rule without a bind name"],
    [!isManagement && bindName === "", "bind name is missing"],
    [!isManagement && !NAME_FORM.test(sample), `invalid bind name '${bindName}'`, NAME_HINT],
    [
      unknown !== undefined,
      `the bind name uses the unknown variable ${unknown}`,
      "add the claim to the method's ClaimMappings",
    ],
    [
      !selector.ok,
      `selector is invalid: ${selector.ok ? "" : selector.failure.message}`,
      'write tests such as value.user == "ada" or "ops" in list.groups',
    ],
    [
      unmapped !== undefined,
      `the selector uses the unknown variable ${unmapped}`,
      "correct the name, or add the claim to the method's ClaimMappings (value.NAME) or ListClaimMappings (list.NAME)",
    ],
  ]);
}

/**
 * Checks a rule against the stored methods and rules. The state machine runs this, because the method or the rule may
 * be deleted while the write is in flight.
 */
export function checkRuleFits(
  { signIn: { methods, rules } }: Store,
  rule: BindingRule,
  isNew: boolean,
): Result<never> | undefined {
  if (!methods.get(rule.authMethod))
    return err("bad_request", `ACL auth method ${rule.authMethod} not found`, {
      hint: "`drover acl auth-method list` shows the methods",
    });
  if (!isNew && !rules.get(rule.id))
    return err("bad_request", `cannot find binding rule ${rule.id}`, { hint: "leave out the ID to create a rule" });
  if (!isNew || rules.size < BINDING_RULES_MAX) return undefined;
  return err("bad_request", `a region may have at most ${BINDING_RULES_MAX} binding rules`, {
    hint: "one rule with a bind name such as team-${value.team} can replace many",
  });
}
