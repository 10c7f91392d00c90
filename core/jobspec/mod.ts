/**
 * Reads and checks jobs. The files `schema-*.ts` declare what a job file may contain.
 *
 * - `parseJobFile` reads a job file in HCL or JSON and returns a draft.
 * - `parseForApi` and `readApiJob` read what API clients send.
 * - `canonicalise` fills in a client's defaults.
 * - `serverForm` turns a draft into the job that servers store.
 * - `validateJob` lists all errors and warnings.
 */
export { parseForApi, type ParseRequest, readApiJob } from "./api.ts";
export type { BlockSpec, NestedSpec } from "./block.ts";
export { canonicalise } from "./canonicalise.ts";
export {
  multiregionProblems,
  regionStrategyOf,
  multiregionWarnings,
  regionalDraft,
  sharedDraft,
  sharedValuesOf,
} from "./multiregion.ts";
export { serverForm } from "./mutate.ts";
export { nameFaults } from "./names.ts";
export { parseNamespaceFile } from "./namespace-spec.ts";
export { parseQuotaFile } from "./quota-spec.ts";
export { type ParsedJob, parseJobFile, type ParseOptions } from "./parse-job.ts";
export { listed } from "./problems.ts";
export { job as jobBlock } from "./schema-job.ts";
export { type JobValidation, validateJob, type ValidateOptions } from "./validate.ts";
export { warningText } from "./warnings.ts";
export { csiVolumeFaults } from "./csi-spec.ts";
export { parseVolumeFile, type VolumeFile, volumeSpecFaults } from "./volume-spec.ts";
export { preferNativeMesh } from "./mesh-provider.ts";
export { NAME_REFERENCE } from "./stored-job.ts";
