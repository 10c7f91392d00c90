/**
 * Filter expressions, with which callers of the API select the rows of a list: `Type == "batch" and Name matches "^web"`.
 * An expression names fields as the API spells them.
 */
export { compileFilter } from "./compile.ts";
export { filterFields } from "./fields.ts";
