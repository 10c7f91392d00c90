/** The java driver, which runs a jar or a class with the node's Java runtime. */
export { java } from "./driver.ts";
