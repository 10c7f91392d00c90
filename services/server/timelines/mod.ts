/** Writes the timelines of deployments and failed allocations, which outlive garbage collection. */
export { TimelineRecorder } from "./recorder.ts";
