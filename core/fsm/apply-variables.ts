import { err, ok, type Result } from "#core/base";
import type { StoredVariable, VariableChange } from "#core/model";
import type { Store } from "#core/store";
import { decideChange } from "#core/variables";
import { refuseVariable } from "./apply-quotas.ts";
import type { Applying, Outcome } from "./outcome.ts";
import type { VariablesReencrypt } from "./variable-commands.ts";

const KEY_IS_GONE = err(
  "unavailable",
  "the key that encrypted the variable was removed before the variable was stored",
  { hint: "try again" },
);

function variableChange(applying: Applying, change: VariableChange): Result<Outcome> {
  const { variables } = applying.store;
  if (isKeyGone(applying.store, change)) return KEY_IS_GONE;
  const decided = decideChange(variables.get(change.namespace, change.path), change, applying);
  if (!decided.ok) return decided;
  const decision = decided.value;
  if (decision.kind !== "changed") return ok({ decision });
  const refusal = decision.variable && refuseVariable(applying.store, decision.variable);
  if (refusal) return refusal;
  if (decision.variable) variables.put(decision.variable);
  else variables.delete(change.namespace, change.path);
  return ok({ decision });
}

/**
 * Stores variables that the leader has encrypted with a new key. They keep their indexes, so that a key rotation
 * neither makes a check-and-set fail nor wakes a template.
 */
function variablesReencrypt({ store }: Applying, { variables }: VariablesReencrypt): Result<Outcome> {
  if (variables?.some((variable) => isKeyGone(store, variable))) return KEY_IS_GONE;
  for (const { namespace, path, modifyIndex, encrypted } of variables ?? []) {
    const known = store.variables.get(namespace, path);
    if (known?.modifyIndex === modifyIndex) store.variables.putSilently({ ...known, encrypted });
  }
  return ok({});
}

function isKeyGone(store: Store, { encrypted }: Pick<StoredVariable, "encrypted">): boolean {
  return encrypted !== null && store.rootKeys.get(encrypted.keyId) === undefined;
}

export const variableRules = { variableChange, variablesReencrypt };
