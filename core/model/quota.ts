/** Declares quotas. A limit of 0 means that a resource is unlimited, and a negative one forbids it. */
import {
  bytes,
  type DraftFields,
  type InferFields,
  int,
  list,
  map,
  ref,
  type Struct,
  struct,
  text,
} from "#core/schema";
import type { AllocMetric } from "./metric.ts";
import { RequestedDevice } from "./resources.ts";

const quotaStorageResourcesFields = { variablesMb: int(1), hostVolumesMb: int(2) };
export interface QuotaStorageResources extends InferFields<typeof quotaStorageResourcesFields> {}
export const QuotaStorageResources: Struct<
  QuotaStorageResources,
  DraftFields<typeof quotaStorageResourcesFields>
> = struct("QuotaStorageResources", quotaStorageResourcesFields);

const amountFields = {
  cpu: int(1),
  cores: int(2),
  memoryMb: int(3),
  memoryMaxMb: int(4),
  secretsMb: int(5),
  devices: list(
    6,
    ref.of(() => RequestedDevice),
  ),
  storage: ref(7, () => QuotaStorageResources, { nullable: true }),
};
export interface QuotaAmounts extends InferFields<typeof amountFields> {}

const nodePoolLimitFields = { ...amountFields, nodePool: text(8) };
export interface NodePoolLimit extends InferFields<typeof nodePoolLimitFields> {}
export const NodePoolLimit: Struct<NodePoolLimit, DraftFields<typeof nodePoolLimitFields>> = struct(
  "NodePoolLimit",
  nodePoolLimitFields,
);

const quotaResourcesFields = {
  ...amountFields,
  nodePools: list(
    8,
    ref.of(() => NodePoolLimit),
  ),
};
export interface QuotaResources extends InferFields<typeof quotaResourcesFields> {}
export const QuotaResources: Struct<QuotaResources, DraftFields<typeof quotaResourcesFields>> = struct(
  "QuotaResources",
  quotaResourcesFields,
);

const quotaLimitFields = {
  region: text(1),
  regionLimit: ref(2, () => QuotaResources, { nullable: true }),
  /** Older clients use this instead of `storage.variablesMb`. */
  variablesLimit: int(3, { nullable: true }),
  hash: bytes(4),
};
export interface QuotaLimit extends InferFields<typeof quotaLimitFields> {}
export const QuotaLimit: Struct<QuotaLimit, DraftFields<typeof quotaLimitFields>> = struct(
  "QuotaLimit",
  quotaLimitFields,
);

const quotaSpecFields = {
  name: text(1),
  description: text(2),
  limits: list(
    3,
    ref.of(() => QuotaLimit),
  ),
  hash: bytes(4),
  createIndex: int(5),
  modifyIndex: int(6),
};
export interface QuotaSpec extends InferFields<typeof quotaSpecFields> {}
export const QuotaSpec: Struct<QuotaSpec, DraftFields<typeof quotaSpecFields>> = struct("QuotaSpec", quotaSpecFields);

const storedQuotaFields = { spec: ref(1, () => QuotaSpec), region: text(2) };
/**
 * A quota as the state stores it. `region` selects the limit that applies. It is stored with each quota, because the
 * state does not otherwise know the name of its region.
 */
export interface StoredQuota extends InferFields<typeof storedQuotaFields> {}
export const StoredQuota: Struct<StoredQuota, DraftFields<typeof storedQuotaFields>> = struct(
  "StoredQuota",
  storedQuotaFields,
);

const quotaUsageFields = {
  name: text(1),
  /** Each key is the hash of a limit in base64. */
  used: map(
    2,
    ref.of(() => QuotaLimit),
  ),
  createIndex: int(3),
  modifyIndex: int(4),
};
export interface QuotaUsage extends InferFields<typeof quotaUsageFields> {}
export const QuotaUsage: Struct<QuotaUsage, DraftFields<typeof quotaUsageFields>> = struct(
  "QuotaUsage",
  quotaUsageFields,
);

const quotaEffectFields = { quota: text(1), resource: text(2), used: int(3), planned: int(4), limit: int(5) };
/** The usage of one limited resource before and after a plan. Here, a limit of 0 allows nothing. */
export interface QuotaEffect extends InferFields<typeof quotaEffectFields> {}
export const QuotaEffect: Struct<QuotaEffect, DraftFields<typeof quotaEffectFields>> = struct(
  "QuotaEffect",
  quotaEffectFields,
);

/** Whether a quota alone held back the allocations of a group. In that case the scheduler examined no nodes. */
export function isHeldByQuotaAlone(metric: AllocMetric | undefined): boolean {
  return Boolean(metric?.quotaExhausted?.length) && metric?.nodesEvaluated === 0 && metric.nodePool === "";
}
