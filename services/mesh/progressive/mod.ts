/** Applies the splits of progressive deployments to the proxies of a node, and reports what these measure. */
export { SplitReporter } from "./reporter.ts";
export { SplitSource } from "./source.ts";
