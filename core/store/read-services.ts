import { sortedLazily } from "#core/base";
import type { RegisteredService, ServiceRegistration } from "#core/model";
import { servicesAt } from "./service-table.ts";
import type { Store } from "./store.ts";
import { uuidWords } from "./uuid-index.ts";
import type { Walk } from "./walk.ts";

/** Creates the complete objects for the services that the allocation at a slot offers. */
export function readServices(
  { allocations, nodes }: Store,
  slot: number,
  services: readonly RegisteredService[] = servicesAt(allocations, slot),
): ServiceRegistration[] {
  if (services.length === 0) return [];
  const { namespace, id: jobId } = allocations.jobAt(slot);
  const allocId = allocations.idAt(slot);
  const node = allocations.columns.node.get(slot);
  const [nodeId, datacenter] = [nodes.idAt(node), nodes.at(node)?.datacenter ?? ""];
  // The instances on an unreachable node are reported as not ready, so that nobody uses them.
  const isUnknown = allocations.clientAt(slot) === "unknown";
  return services.map(({ key, name: serviceName, tags, notReady, mesh: _mesh, ...rest }) => ({
    // Nomad's API uses the prefix `_nomad-task-` even for the services of groups.
    id: `${ID_PREFIX}${allocId}-${key}`,
    serviceName,
    namespace,
    nodeId,
    datacenter,
    jobId,
    allocId,
    tags: tags ?? [],
    notReady: notReady || isUnknown,
    ...rest,
  }));
}

/**
 * Returns the instances of services that the allocations at these slots offer, ordered by id. `from` is the id of the
 * first one. `name` limits the result to one service. Allocations that are removed during the iteration are skipped.
 */
export function* serviceInstances(
  store: Store,
  slots: Iterable<number>,
  { name, from, isReversed = false }: Walk & { readonly name?: string },
): Generator<ServiceRegistration> {
  const { allocations } = store;
  const { ids } = allocations;
  const first = from === undefined ? undefined : uuidWords(partsOfServiceId(from).allocId);
  const sign = isReversed ? -1 : 1;
  const remaining = [...slots].filter((slot) => first === undefined || ids.compare(slot, first) * sign >= 0);
  for (const slot of sortedLazily(remaining, (left, right) => ids.compareSlots(left, right) * sign)) {
    const rows = allocations.isUsedAt(slot) ? readServices(store, slot) : [];
    const wanted = rows.filter(
      (row) =>
        (name === undefined || row.serviceName === name) && (from === undefined || compare(row.id, from) * sign >= 0),
    );
    yield* wanted.sort((left, right) => compare(left.id, right.id) * sign);
  }
}

function compare(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0;
}

const ID_PREFIX = "_nomad-task-";
const UUID_LENGTH = 36;

/** Splits the id of an instance into the id of its allocation and its key within that allocation. */
export function partsOfServiceId(id: string): { readonly allocId: string; readonly key: string } {
  const text = id.startsWith(ID_PREFIX) ? id.slice(ID_PREFIX.length) : "";
  return { allocId: text.slice(0, UUID_LENGTH), key: text.slice(UUID_LENGTH + 1) };
}
