import { err, failureOf, ok, type Result } from "#core/base";
import type { Labels, Telemetry, TraceSpan } from "#core/telemetry";
import { metricsBodies, tracesBody } from "./encoding.ts";

const SPANS_AT_ONCE = 256;
/** The maximum number of requests in one flush of spans. Without a limit, a flush might never finish under load. */
const REQUESTS_MAX = 16;
const REQUEST_TIMEOUT_MS = 10_000;
/** See https://opentelemetry.io/docs/specs/otlp/#retryable-response-codes. */
const RETRYABLE: ReadonlySet<number> = new Set([429, 502, 503, 504]);

/** Sends the spans and the metrics of one agent to a collector. */
export class OtlpExporter {
  readonly #telemetry: Telemetry;
  readonly #resource: Labels;
  readonly #endpoint: string;
  readonly #headers: Headers;
  /** The spans of a request that has failed and may be repeated. */
  #unsent: readonly TraceSpan[] = [];

  private constructor(telemetry: Telemetry, resource: Labels, endpoint: string, headers: Headers) {
    this.#telemetry = telemetry;
    this.#resource = resource;
    this.#endpoint = endpoint;
    this.#headers = headers;
  }

  /**
   * Validates the settings and creates an exporter. `resource` holds the attributes that describe the agent. Error
   * messages do not quote the settings, because those may contain secrets.
   */
  static open(telemetry: Telemetry, resource: Labels): Result<OtlpExporter> {
    const { endpoint = "", headers } = telemetry.settings.otlp ?? {};
    if (!/^https?:\/\/[^@?#]+$/.test(endpoint) || !URL.canParse(endpoint))
      return err("invalid", "telemetry.otlp.endpoint is not an HTTP address", {
        hint: "write it like http://collector:4318, and put credentials into telemetry.otlp.headers",
      });
    try {
      const all = new Headers(headers);
      all.set("Content-Type", "application/json");
      return ok(new OtlpExporter(telemetry, resource, endpoint.replace(/\/$/, ""), all));
    } catch {
      return err("invalid", "telemetry.otlp.headers contains an invalid HTTP header", {
        hint: "remove spaces from the names, and line breaks from the values",
      });
    }
  }

  async flushSpans(signal: AbortSignal): Promise<Result<void>> {
    const { tracer, metrics } = this.#telemetry;
    for (let request = 0; request < REQUESTS_MAX; request++) {
      const spans = this.#unsent.length > 0 ? this.#unsent : (tracer?.take(SPANS_AT_ONCE) ?? []);
      if (spans.length === 0) break;
      this.#unsent = [];
      const sent = await this.#post("traces", tracesBody(this.#resource, spans), signal);
      if (sent.ok) continue;
      if (sent.failure.code === "unavailable") this.#unsent = spans;
      else metrics.record("drover.telemetry.dropped", spans.length, { kind: "span" });
      return sent;
    }
    return ok(undefined);
  }

  /**
   * Sends all metrics. A failed request is not retried, because the sums are cumulative and the next flush has them
   * too.
   */
  async flushMetrics(
    inTurns: <T>(steps: Generator<undefined, T, undefined>) => Promise<T>,
    signal: AbortSignal,
  ): Promise<Result<void>> {
    const snapshot = await inTurns(this.#telemetry.metrics.snapshot());
    for (const body of await inTurns(metricsBodies(this.#resource, snapshot))) {
      const sent = await this.#post("metrics", body, signal);
      if (!sent.ok) return sent;
    }
    return ok(undefined);
  }

  async #post(kind: "traces" | "metrics", body: string, closed: AbortSignal): Promise<Result<void>> {
    const url = `${this.#endpoint}/v1/${kind}`;
    // The signals are combined by hand, because `AbortSignal.any` would leak an entry in `closed` for every request.
    const ended = new AbortController();
    const abort = (): void => ended.abort();
    const timeout = setTimeout(abort, closed.aborted ? 0 : REQUEST_TIMEOUT_MS);
    closed.addEventListener("abort", abort);
    try {
      const request = { method: "POST", headers: this.#headers, body, signal: ended.signal };
      // Redirects are not followed, because they could carry the credentials in the headers to another host.
      const answer = await fetch(url, { ...request, redirect: "manual" });
      await answer.body?.cancel();
      if (answer.ok) return ok(undefined);
      return err(RETRYABLE.has(answer.status) ? "unavailable" : "invalid", `${url} returned status ${answer.status}`);
    } catch (error) {
      return err("unavailable", `${url}: ${failureOf((error as Error).cause ?? error).message}`);
    } finally {
      clearTimeout(timeout);
      closed.removeEventListener("abort", abort);
    }
  }
}
