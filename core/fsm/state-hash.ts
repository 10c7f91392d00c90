import { crc32c } from "#core/base";
import { freeze, type Store } from "#core/store";
import { ByteWriter } from "#core/wire";
import { rowsOfSections } from "./snapshot.ts";

/**
 * Returns a hash of the state. Two servers of a region get the same number if their states are equal. The order of rows
 * in memory does not matter, because the checksums of all rows are added up.
 */
export function stateHash(store: Store): number {
  let sum = 0;
  const add = (bytes: Uint8Array, seed: number): void => {
    sum = (sum + crc32c(bytes, seed)) % Number.MAX_SAFE_INTEGER;
  };
  using state = freeze(store);
  for (const { section, row } of rowsOfSections(state)) add(row, section);
  const { slotEnd, columns } = store.allocations;
  for (let slot = 0; slot < slotEnd; slot++)
    if (columns.createIndex.get(slot) !== 0) add(allocationBytes(store, slot), 0);
  return sum;
}

/**
 * Encodes everything that the state contains about an allocation. Slots and other numbers that differ between servers
 * are replaced by the ids or names that they stand for.
 */
function allocationBytes({ allocations, nodes }: Store, slot: number): Uint8Array {
  const { columns, bytes } = allocations;
  const { job, group } = allocations.versionAt(slot);
  const writer = new ByteWriter();
  const names = [allocations.idAt(slot), job.namespace, job.id, group.name, nodes.idAt(columns.node.get(slot))];
  for (const name of names) writer.text(name);
  writer.text(allocations.evaluationAt(slot));
  writer.text(allocations.deployments.at(columns.deployment.get(slot)));
  for (const number of [job.createIndex, job.version, columns.nameIndex.get(slot)]) writer.uint(number);
  writer.text(`${allocations.desiredAt(slot)} ${allocations.clientAt(slot)} ${allocations.healthAt(slot)}`);
  for (const column of [columns.isReplaced, columns.createIndex, columns.modifyIndex, columns.allocModifyIndex])
    writer.uint(column.get(slot));
  for (const column of [columns.createTimeMs, columns.modifyTimeMs]) writer.uint(column.get(slot));
  for (const part of [columns.own, columns.control, columns.details, columns.services])
    writer.bytes(bytes.get(part.get(slot)));
  writer.uint(allocations.metrics.at(columns.metric.get(slot)).metric.length);
  return writer.finish();
}
