/** Rolls jobs out across regions: submits them to all their regions, and moves this region's part on. */
export { Rollouts } from "./rollouts.ts";
