import { float, type InferFields, int, list, ref, type Struct, struct, text } from "#core/schema";

const allocCountersFields = {
  allocId: text(1),
  /** Names the running processes. Two readings can be compared only if they have the same value here. */
  runs: text(2),
  /** The time of the reading on the node's monotonic clock. */
  atMs: float(3),
  cpuSeconds: float(4),
  coreMhz: float(5),
  memoryBytes: int(6),
};
/** The memory of an allocation, and the processor time that it has used so far. */
export interface AllocCounters extends InferFields<typeof allocCountersFields> {}
const Counters: Struct<AllocCounters> = struct("RpcAllocCounters", allocCountersFields);

const usageCountersFields = {
  allocations: list(
    1,
    ref.of(() => Counters),
  ),
};
export const UsageCounters: Struct<InferFields<typeof usageCountersFields>> = struct(
  "RpcUsageCounters",
  usageCountersFields,
);
