import { err, ok, type Result } from "#core/base";
import { hasEnded, type OfferedService, type RegisteredService } from "#core/model";
import { partsOfServiceId, servicesAt } from "#core/store";
import type { Applying, Outcome } from "./outcome.ts";
import type { ServiceDelete } from "./service-commands.ts";

/**
 * Registers the services that an allocation offers, and removes those that it no longer offers. Instances that have not
 * changed keep their indexes. An allocation that the servers have stopped offers nothing, whatever its node reports.
 */
export function registerServices({ store, index }: Applying, slot: number, offered: readonly OfferedService[]): void {
  const { allocations } = store;
  if (allocations.desiredAt(slot) !== "run" || hasEnded(allocations.clientAt(slot))) return;
  const before = new Map(servicesAt(allocations, slot).map((service) => [service.key, service]));
  const after = new Map<string, RegisteredService>();
  for (const service of offered) {
    const known = before.get(service.key);
    const isSame = known !== undefined && isSameService(known, service);
    const fresh = { ...service, createIndex: known?.createIndex ?? index, modifyIndex: index };
    after.set(service.key, isSame ? known : fresh);
  }
  store.services.set(slot, [...after.values()], index);
}

function isSameService(one: OfferedService, other: OfferedService): boolean {
  const [tags, others] = [one.tags ?? [], other.tags ?? []];
  return (
    one.name === other.name &&
    one.address === other.address &&
    one.port === other.port &&
    one.notReady === other.notReady &&
    JSON.stringify(one.mesh) === JSON.stringify(other.mesh) &&
    tags.length === others.length &&
    tags.every((tag, at) => tag === others[at])
  );
}

export function applyServiceDelete(
  { store, index }: Applying,
  { namespace, name, id }: ServiceDelete,
): Result<Outcome> {
  const { allocations } = store;
  const { allocId, key } = partsOfServiceId(id);
  const slot = allocations.slotOf(allocId);
  const services = slot === undefined ? [] : servicesAt(allocations, slot);
  const isMeant = (service: RegisteredService): boolean => service.key === key && service.name === name;
  if (slot === undefined || allocations.jobAt(slot).namespace !== namespace || !services.some(isMeant))
    return err("invalid", "service registration not found", {
      hint: `\`drover service info -verbose ${name}\` shows the ids of its instances`,
    });
  const others = services.filter((service) => !isMeant(service));
  store.services.set(slot, others, index);
  return ok({});
}
