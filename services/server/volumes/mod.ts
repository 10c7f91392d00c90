/** Creates, registers, changes and deletes dynamic host volumes, together with the nodes that hold them. */
export { HostVolumes } from "./host-volumes.ts";
