import { hostname } from "node:os";
import { failureOf, type Logger, ok, product, type Result } from "#core/base";
import { createTelemetry, type Telemetry } from "#core/telemetry";
import { loggerOf, systemClock, systemRandom, systemTimers } from "#cli/platform";
import type { OtlpExporter } from "#integrations/otlp";
import { inSlices, type Machine } from "./machine.ts";
import { MetricsPage } from "./metrics.ts";
import type { AgentOptions } from "./options.ts";
import { measureRuntime } from "./runtime-metrics.ts";

const SPAN_FLUSH_MS = 1000;
const OTLP_METRICS_MS = 15_000;
/** The time that a stopping agent has to send its last spans. */
const LAST_FLUSH_MS = 500;
const WARNING_INTERVAL_MS = 300_000;

type Ports = Pick<Machine, "clock" | "timers" | "random" | "logger">;

/** Checks the `telemetry` block as a starting agent does. Nothing is sent, because no timer gets to run. */
export async function checkTelemetry(options: AgentOptions): Promise<Result<void>> {
  const logger = loggerOf(() => undefined, Date.now);
  const part = await TelemetryPart.open(options, {
    clock: systemClock,
    timers: systemTimers,
    random: systemRandom,
    logger,
  });
  return part.ok ? ok(await part.value.close()) : part;
}

/** Runs the timers of the agent's telemetry, and sends metrics and traces to the sinks that are configured. */
export class TelemetryPart {
  readonly telemetry: Telemetry;
  readonly page: MetricsPage;
  readonly #ports: Ports;
  readonly #logger: Logger;
  readonly #closed = new AbortController();
  readonly #stops: (() => void)[] = [];
  readonly #warnedAtMs = new Map<string, number>();
  #exporter: OtlpExporter | undefined;

  private constructor(telemetry: Telemetry, { isDev, serverEnabled }: AgentOptions, ports: Ports) {
    this.telemetry = telemetry;
    this.page = new MetricsPage(telemetry, isDev);
    this.#ports = ports;
    this.#logger = ports.logger.child("telemetry");
    const { metrics, settings } = telemetry;
    this.#stops.push(measureRuntime(metrics, serverEnabled)[Symbol.dispose]);
    this.every(settings.in_memory_collection_interval, () => metrics.nextInterval());
  }

  static async open(options: AgentOptions, ports: Ports): Promise<Result<TelemetryPart>> {
    const block = options.settings.telemetry ?? {};
    const telemetry = createTelemetry(block, block.use_node_name ? options.nodeName : hostname(), ports);
    if (!telemetry.ok) return telemetry;
    const part = new TelemetryPart(telemetry.value, options, ports);
    const statsd = await part.#startStatsd();
    const started = statsd.ok ? await part.#startOtlp(options) : statsd;
    if (!started.ok) await part.close();
    return started.ok ? ok(part) : started;
  }

  /** Repeats work until the agent stops. The pause begins when the work has ended, so slow work cannot pile up. */
  every(pauseMs: number, work: () => unknown): void {
    const { timers } = this.#ports;
    const run = async (): Promise<void> => {
      try {
        await work();
      } catch (error) {
        this.#warn("bug", `measuring has failed: ${failureOf(error).message}`, "please report this as a bug");
      }
      if (!this.#closed.signal.aborted) timer = timers.after(pauseMs, () => void run());
    };
    let timer = timers.after(pauseMs, () => void run());
    this.#stops.push(() => timer.cancel());
  }

  async close(): Promise<void> {
    this.#closed.abort();
    for (const stop of this.#stops) stop();
    await this.#exporter?.flushSpans(AbortSignal.timeout(LAST_FLUSH_MS));
  }

  async #startStatsd(): Promise<Result<void>> {
    const { settings, metrics } = this.telemetry;
    if (!settings.statsd_address && !settings.statsite_address && !settings.datadog_address) return ok(undefined);
    const { flushStatsd, statsdSinks } = await import("#integrations/statsd");
    const sinks = statsdSinks(settings);
    if (!sinks.ok) return sinks;
    this.every(settings.collection_interval, async () => {
      const snapshot = await inSlices(metrics.snapshot());
      for (const [sink, sent] of await flushStatsd(sinks.value, snapshot, inSlices, this.#closed.signal))
        this.#noteSent(sink, sent);
    });
    return ok(undefined);
  }

  async #startOtlp({ nodeName, region, datacenter }: AgentOptions): Promise<Result<void>> {
    const { endpoint, metrics = true, metrics_interval: pauseMs } = this.telemetry.settings.otlp ?? {};
    if (!endpoint) return ok(undefined);
    const opened = (await import("#integrations/otlp")).OtlpExporter.open(this.telemetry, {
      "service.name": "drover",
      "service.version": product.version,
      "service.instance.id": `${nodeName}.${region}`,
      "drover.region": region,
      "drover.datacenter": datacenter,
    });
    if (!opened.ok) return opened;
    const [exporter, { signal }] = [opened.value, this.#closed];
    this.#exporter = exporter;
    this.every(SPAN_FLUSH_MS, async () => this.#noteSent("otlp", await exporter.flushSpans(signal)));
    const flushMetrics = async () => this.#noteSent("otlp", await exporter.flushMetrics(inSlices, signal));
    if (metrics) this.every(pauseMs ?? OTLP_METRICS_MS, flushMetrics);
    return ok(undefined);
  }

  #noteSent(sink: string, sent: Result<void>): void {
    if (this.#closed.signal.aborted) return;
    this.telemetry.metrics.record("drover.telemetry.export_failures", sent.ok ? 0 : 1, { sink });
    const hint = "check the receiver, and its address in the telemetry block; the agent keeps trying";
    if (!sent.ok) this.#warn(sink, `cannot send to ${sink}: ${sent.failure.message}`, hint);
  }

  #warn(subject: string, message: string, hint: string): void {
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs < (this.#warnedAtMs.get(subject) ?? -Infinity) + WARNING_INTERVAL_MS) return;
    this.#warnedAtMs.set(subject, nowMs);
    this.#logger.log("warn", message, { hint });
  }
}
