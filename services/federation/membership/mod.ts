/** Groups the servers that gossip knows into regions, and reports when a region appears, fails or returns. */
export { RegionDirectory } from "./directory.ts";
