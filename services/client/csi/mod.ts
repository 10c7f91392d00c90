/** Watches the CSI plugins that run on this node, calls them for the servers, and mounts their volumes. */
export { NodeCsi, type NodeCsiOptions } from "./node-csi.ts";
export { unmountBelow } from "./places.ts";
