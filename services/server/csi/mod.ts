/** Manages CSI volumes, their claims and their snapshots, together with the plugins on the nodes. */
export { Csi } from "./csi.ts";
