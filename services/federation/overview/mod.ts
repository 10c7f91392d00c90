/** Keeps a short list of the jobs and the nodes of each other region, which is shown while that region is away. */
export { Overviews } from "./overviews.ts";
