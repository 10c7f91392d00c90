import type { AllocationReport } from "#core/model";
import { packReport, reportBytes } from "#core/rpc";
import type { AllocationUpdate } from "./contract.ts";

/** The size of a report in a message, without its details. */
const REPORT_BYTES = 64;
/** Parts are small, because a heartbeat has to wait until the part before it has crossed the network. */
const REPORT_PART_BYTES = 64 * 1024;

/** Divides the reports about allocations into parts that fit into a message. */
export function partsOf(updates: readonly AllocationUpdate[], partBytes = REPORT_PART_BYTES): AllocationReport[][] {
  const parts: AllocationReport[][] = [[]];
  let bytes = 0;
  for (const report of updates.map(packReport)) {
    const length = reportBytes(report) + REPORT_BYTES;
    if (bytes > 0 && bytes + length > partBytes) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)?.push(report);
    bytes += length;
  }
  return parts;
}
