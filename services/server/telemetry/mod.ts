/** Measures and traces the work of a server, by wrapping its parts or listening to them. */
export { MeasuredConsensus } from "./consensus.ts";
export { MeasuredNodes } from "./nodes.ts";
export { regionGauges } from "./region-gauges.ts";
export { RequestMeter } from "./requests.ts";
export { SchedulingMeter } from "./scheduling.ts";
export { TraceLinks } from "./trace-links.ts";
