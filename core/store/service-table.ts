import { AllocationServices, type RegisteredService } from "#core/model";
import { decodeBinary, encodeBinary } from "#core/wire";
import type { AllocationTable } from "./allocation-table.ts";
import { RECORD_BYTES_MAX } from "./byte-store.ts";
import type { RowChange } from "./change.ts";
import { RowTable, rowKey } from "./row-table.ts";

/** Returns the services that the allocation at a slot offers, as they are stored. */
export function servicesAt({ columns, bytes }: AllocationTable, slot: number): readonly RegisteredService[] {
  const address = columns.services.get(slot);
  if (address === 0) return [];
  const decoded = decodeBinary(AllocationServices, bytes.get(address));
  return decoded.ok ? (decoded.value.services ?? []) : [];
}

/** Summarizes the instances of a service. */
export interface ServiceSummary {
  readonly namespace: string;
  readonly name: string;
  /** Counts the instances that have each tag. */
  readonly tags: ReadonlyMap<string, number>;
  /** The slots of the allocations that offer the service. */
  readonly slots: ReadonlySet<number>;
  /** The index of the last change to one of the instances. */
  readonly modifyIndex: number;
}

interface Summary extends ServiceSummary {
  readonly tags: Map<string, number>;
  readonly slots: Set<number>;
  /** The number of instances with a sidecar, and of those that are outside the mesh. */
  sidecars: number;
  outsiders: number;
  modifyIndex: number;
}

/** The new services of an allocation, both decoded and in their stored binary form. */
interface Change {
  readonly before: readonly RegisteredService[];
  readonly services: readonly RegisteredService[];
  readonly bytes: Uint8Array;
}

/**
 * The services that allocations offer, by their names. The services themselves are stored in binary form with their
 * allocations, which takes much less memory than an object for each.
 */
export class ServiceTable {
  readonly #allocations: AllocationTable;
  readonly #note: (change: RowChange) => void;
  readonly #summaries = new RowTable<Summary>();

  /** Calls `note` with every change. */
  constructor(allocations: AllocationTable, note: (change: RowChange) => void) {
    this.#allocations = allocations;
    this.#note = note;
  }

  /** Returns the summary of a service, or undefined if no allocation offers it. */
  get(namespace: string, name: string): ServiceSummary | undefined {
    return this.#summaries.get(rowKey(namespace, name));
  }

  /** Returns the services of a namespace, or of all namespaces, ordered by name. */
  all(namespace?: string): Iterable<ServiceSummary> {
    return this.#summaries.values(namespace === undefined ? "" : rowKey(namespace, ""));
  }

  /** Returns the part that a service plays in the native mesh. One instance with a sidecar makes it a member. */
  meshRoleOf(namespace: string, name: string): "proxy" | "outsider" | undefined {
    const { sidecars = 0, outsiders = 0 } = this.#summaries.get(rowKey(namespace, name)) ?? {};
    if (sidecars > 0) return "proxy";
    return outsiders > 0 ? "outsider" : undefined;
  }

  /**
   * Replaces the services that an allocation offers, as part of the log entry at `index`. If the encoded services are
   * too large to be stored, nothing changes.
   */
  set(slot: number, services: readonly RegisteredService[], index: number): void {
    const before = servicesAt(this.#allocations, slot);
    if (before.length + services.length === 0) return;
    const bytes = services.length === 0 ? new Uint8Array(0) : encodeBinary(AllocationServices, { services });
    if (bytes.length <= RECORD_BYTES_MAX) this.#write(slot, { before, services, bytes }, index);
  }

  /** Counts the services of an allocation that was restored from a snapshot. */
  restore(slot: number): void {
    if (this.#allocations.columns.services.get(slot) === 0) return;
    this.#replace(this.#allocations.jobAt(slot).namespace, slot, [], servicesAt(this.#allocations, slot), 0);
  }

  #write(slot: number, { before, services, bytes }: Change, index: number): void {
    const { namespace, id: jobId } = this.#allocations.jobAt(slot);
    const roles = new Map([...before, ...services].map(({ name }) => [name, this.meshRoleOf(namespace, name)]));
    const names = this.#replace(namespace, slot, before, services, index);
    if (names.length > 0) this.#allocations.setPart("services", slot, bytes);
    for (const id of names)
      this.#note({
        table: "service_registrations",
        id,
        namespace,
        kind: "upsert",
        jobId,
        services: { slot, before, after: services },
        changesMeshRole: roles.get(id) !== this.meshRoleOf(namespace, id),
      });
  }

  /** Updates the summaries, and returns the names of the services that have changed. */
  #replace(
    namespace: string,
    slot: number,
    before: readonly RegisteredService[],
    after: readonly RegisteredService[],
    index: number,
  ): string[] {
    const gone = before.filter((service) => !isAmong(after, service));
    const added = after.filter((service) => !isAmong(before, service));
    for (const service of gone) this.#count(namespace, service, -1, index);
    for (const service of added) this.#count(namespace, service, 1, service.modifyIndex);
    const names = [...new Set([...gone, ...added].map(({ name }) => name))];
    for (const name of names) {
      const summary = this.#summaries.get(rowKey(namespace, name)) as Summary;
      if (after.some((service) => service.name === name)) summary.slots.add(slot);
      else summary.slots.delete(slot);
      if (summary.slots.size === 0) this.#summaries.delete(rowKey(namespace, name));
    }
    return names;
  }

  #count(namespace: string, { name, tags, mesh }: RegisteredService, change: 1 | -1, index: number): void {
    const key = rowKey(namespace, name);
    const known = this.#summaries.get(key);
    const summary = known ?? {
      namespace,
      name,
      tags: new Map(),
      slots: new Set(),
      sidecars: 0,
      outsiders: 0,
      modifyIndex: 0,
    };
    if (!known) this.#summaries.set(key, summary);
    summary.modifyIndex = Math.max(summary.modifyIndex, index);
    if (!mesh) summary.outsiders += change;
    else if (mesh.kind === "proxy") summary.sidecars += change;
    for (const tag of new Set(tags)) {
      const count = (summary.tags.get(tag) ?? 0) + change;
      if (count === 0) summary.tags.delete(tag);
      else summary.tags.set(tag, count);
    }
  }
}

function isAmong(services: readonly RegisteredService[], { key, modifyIndex }: RegisteredService): boolean {
  return services.some((service) => service.key === key && service.modifyIndex === modifyIndex);
}
