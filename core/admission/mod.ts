/**
 * Decides which admission policies apply to a job, and what their violations mean. `core/admission-rules` evaluates
 * the rules. It is a separate module because loading CEL takes a long time.
 */
export { type JobChange, jobOperations, type Requester } from "./change.ts";
export { examplePolicy } from "./example.ts";
export { appliesToNamespace, checkAdmissionPolicy, POLICY_LENGTH_MAX } from "./policy.ts";
export {
  type AdmissionVerdict,
  admissionVerdict,
  type PolicyViolation,
  type Violation,
  violationText,
  withPlaces,
} from "./violation.ts";
