import { type DraftFields, type InferFields, int, list, openWord, type Struct, struct, text } from "#core/schema";

/** The levels are ordered from the strictest to the mildest. */
export const enforcementLevels = ["hard-mandatory", "soft-mandatory", "advisory"] as const;
export type EnforcementLevel = (typeof enforcementLevels)[number];

const stubFields = {
  name: text(1),
  description: text(2),
  enforcementLevel: openWord<EnforcementLevel>(3),
  /** The namespaces to which the policy applies, or all if the list is empty. A name that ends in `*` is a prefix. */
  namespaces: list(4, text),
  createIndex: int(5),
  modifyIndex: int(6),
};
export interface AdmissionPolicyStub extends InferFields<typeof stubFields> {}
export const AdmissionPolicyStub: Struct<AdmissionPolicyStub, DraftFields<typeof stubFields>> = struct(
  "AdmissionPolicyStub",
  stubFields,
);

const policyFields = { ...stubFields, policy: text(7) };
/** Rules that a job must meet before it is stored. `policy` is the text of the file that contains them. */
export interface AdmissionPolicy extends InferFields<typeof policyFields> {}
export const AdmissionPolicy: Struct<AdmissionPolicy, DraftFields<typeof policyFields>> = struct(
  "AdmissionPolicy",
  policyFields,
);
