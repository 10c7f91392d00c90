import { err, type Failure, ok, type Result } from "#core/base";
import type { AclPolicy, AclRole } from "#core/model";
import type { Store } from "#core/store";
import { type Check, firstRefusal, invalid, LABEL_LENGTH_MAX, LINKS_MAX, NAME_FORM, NAME_HINT } from "./refusal.ts";

/** Validates an ACL policy. `rulesFailure` is the error from parsing its rules, if there was one. */
export function checkAclPolicy(policy: AclPolicy, rulesFailure: Failure | undefined): Result<void> {
  if (rulesFailure) return invalid("policy", `failed to parse rules: ${rulesFailure.message}`, rulesFailure.hint);
  return firstRefusal("policy", [...labelChecks(policy), ...bindingChecks(policy)]) ?? ok(undefined);
}

function bindingChecks({ jobAcl }: AclPolicy): Check[] {
  if (!jobAcl) return [];
  const { namespace, jobId, group, task } = jobAcl;
  return [
    [jobId !== "" && namespace === "", "namespace must be set to set job ID"],
    [group !== "" && jobId === "", "job ID must be set to set group"],
    [task !== "" && group === "", "group must be set to set task"],
    [(namespace + jobId).includes("\0"), "namespace and job ID must not contain a null character"],
  ];
}

function labelChecks({ name, description }: AclPolicy | AclRole): Check[] {
  return [
    [!NAME_FORM.test(name), `invalid name '${name}'`, NAME_HINT],
    [description.length > LABEL_LENGTH_MAX, `description longer than ${LABEL_LENGTH_MAX}`],
  ];
}

export function checkRole(store: Store, role: AclRole): Result<void> {
  const policies = role.policies ?? [];
  const refusal = firstRefusal("role", [
    ...labelChecks(role),
    [policies.length === 0, "at least one policy should be specified"],
    [policies.length > LINKS_MAX, `a role may have at most ${LINKS_MAX} policies`],
  ]);
  if (refusal) return refusal;
  const missing = policies.find(({ name }) => !store.policies.get(name));
  if (missing)
    return err("bad_request", `cannot find policy ${missing.name}`, {
      hint: "create it with `drover acl policy apply`",
    });
  const namesake = store.roles.named(role.name);
  if (!namesake || namesake.id === role.id) return ok(undefined);
  return err("bad_request", `role with name ${role.name} already exists`, {
    hint: "choose another name, or change the role with `drover acl role update`",
  });
}
