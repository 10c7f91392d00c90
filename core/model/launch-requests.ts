/** Declares the request and response bodies of the routes that launch periodic and parameterized jobs. */
import { bytes, int, map, text, struct, type DraftFields, type InferFields, type Struct } from "#core/schema";

const periodicForceResponseFields = {
  evalId: text(1),
  evalCreateIndex: int(2),
  index: int(3),
};
export interface PeriodicForceResponse extends InferFields<typeof periodicForceResponseFields> {}
export const PeriodicForceResponse: Struct<
  PeriodicForceResponse,
  DraftFields<typeof periodicForceResponseFields>
> = struct("PeriodicForceResponse", periodicForceResponseFields);

const jobDispatchRequestFields = {
  jobId: text(1),
  payload: bytes(2, { nullable: true }),
  meta: map(3, text),
  idPrefixTemplate: text(4),
  priority: int(5),
};
export interface JobDispatchRequest extends InferFields<typeof jobDispatchRequestFields> {}
export const JobDispatchRequest: Struct<JobDispatchRequest, DraftFields<typeof jobDispatchRequestFields>> = struct(
  "JobDispatchRequest",
  jobDispatchRequestFields,
);

const jobDispatchResponseFields = {
  dispatchedJobId: text(1),
  evalId: text(2),
  evalCreateIndex: int(3),
  jobCreateIndex: int(4),
  index: int(5),
  warnings: text(6, { omitEmpty: true }),
};
export interface JobDispatchResponse extends InferFields<typeof jobDispatchResponseFields> {}
export const JobDispatchResponse: Struct<JobDispatchResponse, DraftFields<typeof jobDispatchResponseFields>> = struct(
  "JobDispatchResponse",
  jobDispatchResponseFields,
);
