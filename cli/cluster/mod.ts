/** Runs one or more regions of several agents on this machine, and makes them fail on request. */
export { writeCertificates } from "./certificates.ts";
export { type Action, sendAction } from "./control.ts";
export { clusterFolder, privatePath } from "./layout.ts";
export { LocalCluster } from "./local-cluster.ts";
