/**
 * Decides how regions share their rules: which rows are shared, which region is the authority, what it sends to a
 * region that is behind, and in which order that region applies the changes.
 */
export { isAboutOwnRules, sourceOf, successor, supersedes } from "./authority.ts";
export { Difference, type Step } from "./difference.ts";
export { Journal } from "./journal.ts";
export { describeKey, kindOf, partsOf, readShared, sharedKey } from "./kinds.ts";
export { headOf, isContinued, Page, readPage } from "./pages.ts";
export { batchesWithoutSecrets, completesRow, SECRETS_AT_ONCE_MAX } from "./secrets.ts";
