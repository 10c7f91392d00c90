import { StoredQuota } from "#core/model";
import { type DraftFields, type InferFields, type Struct, struct, text } from "#core/schema";

const quotaDeleteFields = { name: text(1) };
export interface QuotaDelete extends InferFields<typeof quotaDeleteFields> {}
const QuotaDelete: Struct<QuotaDelete, DraftFields<typeof quotaDeleteFields>> = struct(
  "QuotaDelete",
  quotaDeleteFields,
);

export const quotaCommandTypes = {
  quotaPut: { number: 190, payload: StoredQuota },
  quotaDelete: { number: 191, payload: QuotaDelete },
} as const;
