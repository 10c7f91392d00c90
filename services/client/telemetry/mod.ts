/** Measures a node and its tasks, and traces their starts. */
export { NodeMeter } from "./node-meter.ts";
