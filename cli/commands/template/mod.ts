/** The commands that read job files check their templates with this function. It loads the whole template engine. */
export { checkInline } from "./inline.ts";
