/** A restore takes the state back, but not the world outside. What the replaced state knows about that world stays true. */
import type { Store } from "#core/store";

export function carryOver(replaced: Store, restored: Store): void {
  carryLocks(replaced, restored);
}

/** A holder relies on its lock until the TTL has passed, so a restore must not free the lock for others. */
function carryLocks(replaced: Store, restored: Store): void {
  for (const held of replaced.variables.locked()) {
    if (!hasNamespace(restored, held.namespace)) continue;
    const saved = restored.variables.get(held.namespace, held.path) ?? { ...held, encrypted: null };
    restored.variables.putSilently({ ...saved, lock: held.lock, modifyIndex: restored.lastIndex });
  }
}

function hasNamespace({ namespaces }: Store, name: string): boolean {
  return name === "default" || namespaces.get(name) !== undefined;
}
