/** Sends metrics to statsd, statsite and Datadog's DogStatsD. */
export { flushStatsd, statsdSinks } from "./statsd.ts";
