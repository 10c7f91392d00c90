import { orThrow } from "#core/base";
import { AllocationTransition, type DesiredTransition } from "#core/model";
import { decodeBinary } from "#core/wire";
import type { Store } from "./store.ts";

/**
 * Returns the transition, such as a migration, that a user or a drain has requested for an allocation. Only that field
 * is decoded, because every evaluation calls this function for all allocations of its job.
 */
export function transitionAt({ allocations: { bytes, columns } }: Store, slot: number): DesiredTransition | null {
  const control = columns.control.get(slot);
  return control === 0 ? null : orThrow(decodeBinary(AllocationTransition, bytes.get(control))).desiredTransition;
}

/** Whether an allocation was told to leave its node. */
export function isMigrating(store: Store, slot: number): boolean {
  return transitionAt(store, slot)?.migrate ?? false;
}
