import { lacking } from "#core/acl";
import type { AdmissionVerdict } from "#core/admission";
import { queryBool } from "#core/api";
import { ok, type Result } from "#core/base";
import { requesterOf, type Submitter } from "#server/jobs";
import type { ApiRequest } from "../request.ts";

/**
 * Describes who submits a job. A policy override may also be requested in the query, because only some of Nomad's
 * request bodies have the field `PolicyOverride`.
 */
export function submitterOf(request: ApiRequest, isOverrideInBody = false): Submitter {
  return {
    requester: requesterOf(request.caller),
    overridesIn: (namespace) => overrides(request, namespace, isOverrideInBody),
    onVerdict: (verdict) => noteVerdict(request, verdict),
  };
}

export function noteVerdict(
  { auditDetails }: Pick<ApiRequest, "auditDetails">,
  { refusing, overridden }: AdmissionVerdict,
): void {
  const [key, violations] = refusing.length > 0 ? ["refusedBy", refusing] : ["overridden", overridden];
  if (auditDetails && violations.length > 0)
    auditDetails[key] = [...new Set(violations.map(({ policy }) => policy))].join(",");
}

function overrides({ caller, query }: ApiRequest, namespace: string, isOverrideInBody: boolean): Result<boolean> {
  const isWanted = isOverrideInBody ? ok(true) : queryBool(query, "policy_override");
  if (!isWanted.ok || !isWanted.value || caller.permissions.inNamespace(namespace, "sentinel-override"))
    return isWanted;
  return {
    ok: false,
    failure: lacking(caller, `the capability "sentinel-override" in namespace ${JSON.stringify(namespace)}`),
  };
}
