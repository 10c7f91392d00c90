/**
 * Lists the features that this version lacks, in one table (`rows.ts`). The node, the server and the command line all
 * read it. Whoever builds a feature only has to remove its row.
 */
export { describeMissing, explainMissing, type Missing, missingFeatures } from "./missing.ts";
