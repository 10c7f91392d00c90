import { err, matchesGlob, ok, type Result } from "#core/base";
import { type AdmissionPolicy, enforcementLevels } from "#core/model";

/** The maximum number of characters in the file of an admission policy. */
export const POLICY_LENGTH_MAX = 16 * 1024;
/** The maximum number of characters in the description of an admission policy. */
const DESCRIPTION_LENGTH_MAX = 256;
/** The maximum number of namespaces that an admission policy may name. */
const NAMESPACES_MAX = 100;

/** Checks everything but the rules. */
export function checkAdmissionPolicy({
  name,
  description,
  enforcementLevel,
  namespaces,
}: AdmissionPolicy): Result<void> {
  if (!/^[\w-]{1,128}$/.test(name))
    return refuse("Name", 'the name must consist of 1 to 128 letters, digits, "_" and "-"');
  if (description.length > DESCRIPTION_LENGTH_MAX)
    return refuse("Description", `the description may have at most ${DESCRIPTION_LENGTH_MAX} characters`);
  if (!enforcementLevels.includes(enforcementLevel))
    return refuse("EnforcementLevel", `the level must be one of ${enforcementLevels.join(", ")}`);
  if ((namespaces ?? []).length > NAMESPACES_MAX)
    return refuse(
      "Namespaces",
      `a policy may name at most ${NAMESPACES_MAX} namespaces; use a prefix such as "team-*"`,
    );
  const wrong = namespaces?.find((pattern) => !/^[a-zA-Z\d-]{0,127}[a-zA-Z\d*-]$/.test(pattern));
  if (wrong === undefined) return ok(undefined);
  return refuse("Namespaces", `${JSON.stringify(wrong)} is neither a namespace nor a prefix such as "team-*"`);
}

function refuse(field: string, message: string): Result<never> {
  return err("bad_request", message, { field });
}

export function appliesToNamespace({ namespaces }: AdmissionPolicy, namespace: string): boolean {
  if (namespaces === null || namespaces.length === 0) return true;
  return namespaces.some((pattern) => matchesGlob(namespace, pattern));
}
