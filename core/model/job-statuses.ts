/** Declares the job statuses that a web interface uses to show many jobs at once. */
import {
  bool,
  type DraftFields,
  type InferFields,
  instantMs,
  int,
  list,
  ref,
  struct,
  type Struct,
  text,
  word,
} from "#core/schema";
import { clientStatuses, deploymentStatuses, jobStatuses } from "./words.ts";

const jobStatusesDeploymentFields = { canary: bool(1), healthy: bool(2, { nullable: true }) };
export interface JobStatusesDeployment extends InferFields<typeof jobStatusesDeploymentFields> {}
export const JobStatusesDeployment: Struct<
  JobStatusesDeployment,
  DraftFields<typeof jobStatusesDeploymentFields>
> = struct("JobStatusesDeployment", jobStatusesDeploymentFields);

const jobStatusesAllocFields = {
  id: text(1),
  group: text(2),
  clientStatus: word(3, clientStatuses),
  nodeId: text(4),
  deploymentStatus: ref(5, () => JobStatusesDeployment),
  jobVersion: int(6),
  followupEvalId: text(7),
  hasPausedTask: bool(8),
};
export interface JobStatusesAlloc extends InferFields<typeof jobStatusesAllocFields> {}
export const JobStatusesAlloc: Struct<JobStatusesAlloc, DraftFields<typeof jobStatusesAllocFields>> = struct(
  "JobStatusesAlloc",
  jobStatusesAllocFields,
);

const jobStatusesLatestDeploymentFields = {
  id: text(1),
  isActive: bool(2),
  jobVersion: int(3),
  status: word(4, deploymentStatuses),
  statusDescription: text(5),
  allAutoPromote: bool(6),
  requiresPromotion: bool(7),
};
export interface JobStatusesLatestDeployment extends InferFields<typeof jobStatusesLatestDeploymentFields> {}
export const JobStatusesLatestDeployment: Struct<
  JobStatusesLatestDeployment,
  DraftFields<typeof jobStatusesLatestDeploymentFields>
> = struct("JobStatusesLatestDeployment", jobStatusesLatestDeploymentFields);

const jobStatusesJobFields = {
  id: text(1),
  namespace: text(2),
  name: text(3),
  type: text(4),
  nodePool: text(5),
  datacenters: list(6, text),
  priority: int(7),
  version: int(8),
  submitTimeMs: instantMs(9),
  modifyIndex: int(10),
  allocs: list(
    11,
    ref.of(() => JobStatusesAlloc),
  ),
  groupCountSum: int(12),
  childStatuses: list(13, text),
  parentId: text(14),
  latestDeployment: ref(15, () => JobStatusesLatestDeployment, { nullable: true }),
  stop: bool(16),
  isPack: bool(17),
  status: word(18, [...jobStatuses, ""]),
};
export interface JobStatusesJob extends InferFields<typeof jobStatusesJobFields> {}
export const JobStatusesJob: Struct<JobStatusesJob, DraftFields<typeof jobStatusesJobFields>> = struct(
  "JobStatusesJob",
  jobStatusesJobFields,
);
