/** This file is loaded only for tokens with policies, because it brings the parser of HCL with it. */
import { compileRules, parseRules, Permissions } from "#core/acl";

export function permissionsFrom(policies: readonly string[]): Permissions {
  return new Permissions(compileRules(policies.map(parseRules).flatMap((rules) => (rules.ok ? rules.value : []))));
}
