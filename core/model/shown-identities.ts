import type { WorkloadIdentity } from "./identity.ts";
import type { Task } from "./task.ts";

/**
 * Returns the identities that a task gets in an environment variable or a file. If several have the same name, the last
 * one wins.
 */
export function shownIdentities({ identity, identities }: Task): WorkloadIdentity[] {
  const shown = [...(identity ? [identity] : []), ...(identities ?? [])].filter(({ env, file }) => env || file);
  return shown.length < 2 ? shown : [...new Map(shown.map((each) => [each.name, each])).values()];
}
