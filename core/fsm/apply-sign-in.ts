import { err, ok, type Result } from "#core/base";
import type { BindingRule, StoredAuthMethod } from "#core/model";
import { checkMethodFits, checkRuleFits } from "#core/sign-in";
import type { Applying, Outcome } from "./outcome.ts";

function putMethod(applying: Applying, method: StoredAuthMethod): Result<Outcome> {
  const { store } = applying;
  const refusal = checkMethodFits(store, method) ?? checkKey(applying, method);
  if (refusal) return refusal;
  store.signIn.putMethod({ ...method, ...stamps(applying, store.signIn.methods.get(method.name)) });
  return ok({});
}

/** Deletes an auth method and its binding rules, so that a later method of the same name does not inherit them. */
function deleteMethod({ store: { signIn } }: Applying, { name }: { readonly name: string }): Result<Outcome> {
  if (!signIn.methods.get(name))
    return err("invalid", "ACL auth method not found", { hint: "`drover acl auth-method list` shows the methods" });
  for (const { id } of signIn.rulesOf(name)) signIn.deleteRule(id);
  signIn.deleteMethod(name);
  return ok({});
}

/**
 * Stores an auth method whose secrets the leader has encrypted with a new key. The write is skipped if the method has
 * changed since the leader read it, because it would overwrite newer secrets.
 */
function reencryptMethod(applying: Applying, method: StoredAuthMethod): Result<Outcome> {
  const { signIn } = applying.store;
  const refusal = checkKey(applying, method);
  if (!refusal && signIn.methods.get(method.name)?.modifyIndex === method.modifyIndex) signIn.putMethod(method);
  return refusal ?? ok({});
}

function checkKey({ store }: Applying, { encrypted }: StoredAuthMethod): Result<never> | undefined {
  if (!encrypted || store.rootKeys.get(encrypted.keyId)) return undefined;
  return err("unavailable", "the root key was removed during the write", { hint: "try again" });
}

function putRule(
  applying: Applying,
  { rule, isNew }: { readonly rule: BindingRule; readonly isNew: boolean },
): Result<Outcome> {
  const { store } = applying;
  const refusal = checkRuleFits(store, rule, isNew);
  if (refusal) return refusal;
  store.signIn.putRule({ ...rule, ...stamps(applying, store.signIn.rules.get(rule.id)) });
  return ok({});
}

function deleteRule({ store: { signIn } }: Applying, { id }: { readonly id: string }): Result<Outcome> {
  if (!signIn.rules.get(id))
    return err("invalid", "ACL binding rule not found", { hint: "`drover acl binding-rule list` shows the rules" });
  signIn.deleteRule(id);
  return ok({});
}

function stamps({ index, timeMs }: Applying, known: StoredAuthMethod | BindingRule | undefined) {
  return {
    createIndex: known?.createIndex ?? index,
    createTimeMs: known?.createTimeMs ?? timeMs,
    modifyIndex: index,
    modifyTimeMs: timeMs,
  };
}

export const signInRules = {
  authMethodPut: putMethod,
  authMethodDelete: deleteMethod,
  authMethodReencrypt: reencryptMethod,
  bindingRulePut: putRule,
  bindingRuleDelete: deleteRule,
};
