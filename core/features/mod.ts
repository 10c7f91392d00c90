/**
 * Lists the features that this version lacks, in one table (`rows.ts`). The node, the server and the command line all
 * read it. When you build a feature, remove its row.
 */
export { describeMissing, explainMissing, type Missing, missingFeatures } from "./missing.ts";
