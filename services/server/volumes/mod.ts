/** Creates, registers, changes and deletes dynamic host volumes, together with the nodes that hold them. */
export { HostVolumes, type HostVolumesPorts } from "./host-volumes.ts";
