/**
 * The commands that read job files check inline templates with this function. Importing it loads the whole template
 * engine.
 */
export { checkInline } from "./inline.ts";
