/** Groups the servers that gossip knows into regions, and reports when a region appears, fails or returns. */
export { RegionDirectory, type RegionServer } from "./directory.ts";
