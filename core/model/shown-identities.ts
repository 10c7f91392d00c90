import type { WorkloadIdentity } from "./identity.ts";
import type { Task } from "./task.ts";

/** Returns the identities that a task gets in a variable or a file. Of several with the same name, the last one counts. */
export function shownIdentities({ identity, identities }: Task): WorkloadIdentity[] {
  const shown = [...(identity ? [identity] : []), ...(identities ?? [])].filter(({ env, file }) => env || file);
  return shown.length < 2 ? shown : [...new Map(shown.map((each) => [each.name, each])).values()];
}
