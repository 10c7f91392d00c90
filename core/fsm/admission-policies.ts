import { err, ok, type Result } from "#core/base";
import { AdmissionPolicy } from "#core/model";
import { struct, text } from "#core/schema";
import type { Applying, Outcome } from "./outcome.ts";

/** A region may have at most this many admission policies. */
const ADMISSION_POLICIES_MAX = 100;
/**
 * All admission policies together may have at most this many characters. Compiling that much takes about one second.
 */
const TOTAL_LENGTH_MAX = 128 * 1024;

export const admissionCommandTypes = {
  admissionPolicyPut: { number: 210, payload: AdmissionPolicy },
  admissionPolicyDelete: { number: 211, payload: struct("AdmissionPolicyDelete", { name: text(1) }) },
} as const;

export const admissionRules = { admissionPolicyPut: put, admissionPolicyDelete: remove };

function put({ store: { admissionPolicies }, index }: Applying, policy: AdmissionPolicy): Result<Outcome> {
  const known = admissionPolicies.rows.get(policy.name);
  if (!known && admissionPolicies.rows.size >= ADMISSION_POLICIES_MAX)
    return err("bad_request", `the region already has ${ADMISSION_POLICIES_MAX} admission policies`, {
      hint: "add the rules to an existing policy, or delete one",
    });
  const others = [...admissionPolicies.rows.values()].filter((each) => each !== known);
  if (others.reduce((sum, each) => sum + each.policy.length, policy.policy.length) > TOTAL_LENGTH_MAX)
    return err("bad_request", `the admission policies would have more than ${TOTAL_LENGTH_MAX} characters together`, {
      hint: "let namespaces share one policy, and keep their own values in ns.Meta",
    });
  admissionPolicies.put({ ...policy, createIndex: known?.createIndex ?? index, modifyIndex: index });
  return ok({});
}

function remove({ store: { admissionPolicies } }: Applying, { name }: { readonly name: string }): Result<Outcome> {
  if (!admissionPolicies.rows.get(name))
    return err("not_found", "admission policy not found", { hint: "`drover policy list` shows all policies" });
  admissionPolicies.delete(name);
  return ok({});
}
