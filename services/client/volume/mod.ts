/** Keeps the host volumes of a node: those from its configuration, and the dynamic ones that plugins create. */
export { checkHostPath, type VolumesConfig } from "./config.ts";
export { NodeVolumes } from "./node-volumes.ts";
