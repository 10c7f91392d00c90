import { lacking } from "#core/acl";
import { queryBool } from "#core/api";
import { ok, type Result } from "#core/base";
import type { Submitter } from "#server/jobs";
import type { ApiRequest } from "../request.ts";

/** Only some of Nomad's request bodies have the field `PolicyOverride`, so the query may ask for an override too. */
export function submitterOf(request: ApiRequest, isOverrideInBody = false): Submitter {
  const { kind, name, roleNames, policyNames, permissions } = request.caller;
  return {
    requester: { kind, name, roles: roleNames, policies: policyNames, isManagement: permissions.isManagement },
    overridesIn: (namespace) => overrides(request, namespace, isOverrideInBody),
    onVerdict: () => {},
  };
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
