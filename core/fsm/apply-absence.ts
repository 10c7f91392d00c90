import { empty } from "#core/schema";
import { AllocState } from "#core/model";
import { servicesAt } from "#core/store";
import type { Applying } from "./outcome.ts";

const UNKNOWN = "alloc is unknown since its node is disconnected";

/**
 * Marks allocations as unknown, because their node cannot be reached. Their tasks may still run. The time is recorded,
 * because the group's `disconnect` block limits how long an allocation may stay unknown.
 */
export function applyAbsent(applying: Applying, slots: readonly number[]): void {
  const { store, timeMs } = applying;
  const { allocations } = store;
  for (const slot of slots) {
    // The allocation may have ended since the plan was made.
    if (!allocations.isLiveAt(slot)) continue;
    const before = allocations.clientAt(slot);
    const allocStates = [empty(AllocState, { value: "unknown", timeMs })];
    store.changeAllocationControl(slot, { desiredDescription: UNKNOWN, allocStates });
    store.setAllocationStatuses(slot, "desired", { desired: "run", client: "unknown", timeMs });
    applying.noteStatusChange(allocations.versionAt(slot), before, "unknown");
    renewServices(applying, slot);
  }
}

/** Resumes allocations that were replaced while their node could not be reached. */
export function applyResumed(applying: Applying, slots: readonly number[]): void {
  const { store, timeMs } = applying;
  const { allocations } = store;
  for (const slot of slots) {
    applying.countHealth(slot, -1);
    store.changeAllocationControl(slot, { nextAllocation: "" });
    const [desired, client] = [allocations.desiredAt(slot), allocations.clientAt(slot)];
    store.setAllocationStatuses(slot, "desired", { desired, client, timeMs });
    applying.countHealth(slot, 1);
  }
}

/** Clears the description that calls an allocation unknown, after its node has reported it again. */
export function noteReturn(applying: Applying, slot: number): void {
  const { store } = applying;
  if (store.controlAt(slot).desiredDescription === UNKNOWN)
    store.changeAllocationControl(slot, { desiredDescription: "" });
  renewServices(applying, slot);
}

/**
 * Marks the services of an allocation as changed when it becomes unknown or returns. The services of an unknown
 * allocation count as not ready, so their readers must be notified.
 */
function renewServices({ store, index }: Applying, slot: number): void {
  const services = servicesAt(store.allocations, slot).map((service) => ({ ...service, modifyIndex: index }));
  store.services.set(slot, services, index);
}
