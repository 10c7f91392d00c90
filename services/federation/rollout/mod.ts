/** Rolls jobs out across regions: submits them to all their regions, and advances this region's part. */
export { Rollouts } from "./rollouts.ts";
