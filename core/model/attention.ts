/** Declares the summary of everything in a region that may need an operator. */
import { type InferFields, instantMs, int, list, ref, type Struct, struct, text, word } from "#core/schema";
import { Deployment } from "./deployment.ts";

const troubledJobFields = {
  namespace: text(1),
  id: text(2),
  /**
   * A `pending` job has allocations that have not started. A `failing` one has broken ones, a task that keeps
   * restarting, or a failed rollout.
   */
  trouble: word(3, ["pending", "failing"] as const),
  /** The allocations that run, or that have completed if the job is a batch job. */
  working: int(4),
  wanted: int(5),
  /** An allocation that shows the trouble. It is empty if there is none. */
  allocId: text(6),
  /** The latest failure of that allocation or of the rollout. `/v1/job/:id/why` gives the full explanation. */
  cause: text(7),
  /** The index of the latest change that may have changed the explanation. */
  modifyIndex: int(8),
};
export interface TroubledJob extends InferFields<typeof troubledJobFields> {}
export const TroubledJob: Struct<TroubledJob> = struct("TroubledJob", troubledJobFields);

const troubledNodeFields = {
  id: text(1),
  name: text(2),
  /** An `outage` means that the node cannot use Consul or Vault. */
  trouble: word(3, ["down", "disconnected", "outage", "draining"] as const),
  reason: text(4),
  sinceMs: instantMs(5),
};
export interface TroubledNode extends InferFields<typeof troubledNodeFields> {}
export const TroubledNode: Struct<TroubledNode> = struct("TroubledNode", troubledNodeFields);

const expiringSecretFields = {
  /** A `lease` is listed only while its node cannot reach Vault to renew it. */
  kind: word(1, ["token", "certificate", "lease"] as const),
  /** The accessor of the token, the name of the server with the certificate, or the allocation with the lease. */
  id: text(2),
  name: text(3),
  namespace: text(4, { omitEmpty: true }),
  expirationTimeMs: instantMs(5),
};
export interface ExpiringSecret extends InferFields<typeof expiringSecretFields> {}
export const ExpiringSecret: Struct<ExpiringSecret> = struct("ExpiringSecret", expiringSecretFields);

const jobTotalsFields = { jobs: int(1), troubled: int(2), rollouts: int(3), runningAllocations: int(4) };
/** Counts the jobs that have not ended. */
export interface JobTotals extends InferFields<typeof jobTotalsFields> {}
export const JobTotals: Struct<JobTotals> = struct("JobTotals", jobTotalsFields);

const nodeTotalsFields = {
  nodes: int(1),
  ready: int(2),
  troubled: int(3),
  cpuMhz: int(4),
  usedCpuMhz: int(5),
  memoryMb: int(6),
  usedMemoryMb: int(7),
};
/** Counts the nodes, and adds up the resources of those that are ready. */
export interface NodeTotals extends InferFields<typeof nodeTotalsFields> {}
export const NodeTotals: Struct<NodeTotals> = struct("NodeTotals", nodeTotalsFields);

const attentionFields = {
  jobTotals: ref(1, () => JobTotals),
  /** This is null for a caller who may not read nodes. */
  nodeTotals: ref(2, () => NodeTotals, { nullable: true }),
  rollouts: list(
    3,
    ref.of(() => Deployment),
  ),
  jobs: list(
    4,
    ref.of(() => TroubledJob),
  ),
  nodes: list(
    5,
    ref.of(() => TroubledNode),
  ),
  secrets: list(
    6,
    ref.of(() => ExpiringSecret),
  ),
};
/** The lists have a limited length and begin with the most urgent items. The totals count all items. */
export interface Attention extends InferFields<typeof attentionFields> {}
export const Attention: Struct<Attention> = struct("Attention", attentionFields);
