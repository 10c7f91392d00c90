import type { JobChange, PolicyViolation, Requester } from "#core/admission";
import type { Result } from "#core/base";
import type { AdmissionPolicy, Namespace } from "#core/model";

/** A change to a job, as it is sent to the process that evaluates policies. The jobs are in binary form. */
export interface EncodedChange {
  readonly operation: JobChange["operation"];
  readonly job: Uint8Array;
  readonly previous: Uint8Array | undefined;
  readonly namespace: Namespace;
  readonly requester: Requester;
}

export type PolicyRequest =
  | { readonly kind: "check"; readonly policy: AdmissionPolicy }
  | { readonly kind: "evaluate"; readonly policies: readonly AdmissionPolicy[]; readonly change: EncodedChange };

export type PolicyAnswer = Result<readonly PolicyViolation[]>;
