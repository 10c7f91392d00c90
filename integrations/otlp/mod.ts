/** Sends traces and metrics to an OpenTelemetry collector, with OTLP over HTTP. */
export { OtlpExporter } from "./exporter.ts";
