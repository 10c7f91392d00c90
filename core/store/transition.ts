import { orThrow } from "#core/base";
import { AllocationTransition, type DesiredTransition } from "#core/model";
import { decodeBinary } from "#core/wire";
import type { Store } from "./store.ts";

/**
 * Returns what a user or a drain has asked of an allocation. It decodes only that field, because every evaluation calls
 * it for all allocations of its job.
 */
export function transitionAt({ allocations: { bytes, columns } }: Store, slot: number): DesiredTransition | null {
  const control = columns.control.get(slot);
  return control === 0 ? null : orThrow(decodeBinary(AllocationTransition, bytes.get(control))).desiredTransition;
}

/** Whether an allocation was told to leave its node. */
export function isMigrating(store: Store, slot: number): boolean {
  return transitionAt(store, slot)?.migrate ?? false;
}
