import { BindingRule, StoredAuthMethod } from "#core/model";
import { bool, ref, struct, text } from "#core/schema";

export const signInCommandTypes = {
  authMethodPut: { number: 220, payload: StoredAuthMethod },
  authMethodDelete: { number: 221, payload: struct("AuthMethodDelete", { name: text(1) }) },
  authMethodReencrypt: { number: 222, payload: StoredAuthMethod },
  bindingRulePut: {
    number: 223,
    payload: struct("BindingRulePut", { rule: ref(1, () => BindingRule), isNew: bool(2) }),
  },
  bindingRuleDelete: { number: 224, payload: struct("BindingRuleDelete", { id: text(1) }) },
} as const;
