import { BoundedQueue, type Clock, type Random, toHex } from "#core/base";
import type { Metrics } from "./metrics.ts";

/** The maximum number of spans that wait to be sent. Further ones are dropped. */
export const SPANS_MAX = 4096;
/** The wall clock counts as changed if it has moved by more than this against the monotonic clock. */
const CLOCK_STEP_MS = 5;
/** See https://www.w3.org/TR/trace-context/#traceparent-header. Later versions may append fields. */
const TRACE_PARENT = /^(?!ff)([\da-f]{2})-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})(-|$)/;

/** Identifies a span within its trace. */
export interface TraceContext {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentId?: string | undefined;
  readonly isSampled: boolean;
}

export interface TraceSpan {
  readonly context: TraceContext;
  readonly name: string;
  readonly isRequest?: boolean;
  readonly startMs: number;
  readonly endMs: number;
  readonly attributes: Readonly<Record<string, string | number>>;
  readonly error?: string | undefined;
}

/** Returns undefined for a missing or invalid header. */
export function parseTraceParent(header = ""): TraceContext | undefined {
  const [, version, traceId = "", spanId = "", flags = "", more] = TRACE_PARENT.exec(header) ?? [];
  if (version === undefined || (version === "00" && more !== "")) return undefined;
  return { traceId, spanId, isSampled: (Number.parseInt(flags, 16) & 1) === 1 };
}

export function traceParentOf({ traceId, spanId, isSampled }: TraceContext): string {
  return `00-${traceId}-${spanId}-${isSampled ? "01" : "00"}`;
}

interface TracerPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly metrics: Metrics;
}

/** Decides which traces are sampled, and keeps finished spans until they are sent. */
export class Tracer {
  readonly #sampleRatio: number;
  readonly #ports: TracerPorts;
  readonly #spans = new BoundedQueue<TraceSpan>(SPANS_MAX);
  #wallAheadMs = 0;

  constructor(sampleRatio: number, ports: TracerPorts) {
    this.#sampleRatio = sampleRatio;
    this.#ports = ports;
  }

  /** Creates the context of a new span. It is sampled if its parent is. Without a parent, it begins a trace. */
  contextUnder(parent: TraceContext | undefined): TraceContext {
    const { random } = this.#ports;
    return {
      traceId: parent?.traceId ?? toHex(random.bytes(16)),
      spanId: toHex(random.bytes(8)),
      parentId: parent?.spanId,
      isSampled: parent?.isSampled ?? random.fraction() < this.#sampleRatio,
    };
  }

  /** Records a span whose times come from the monotonic clock. It ends now unless it has an `endMs`. */
  finish(span: Omit<TraceSpan, "endMs"> & { readonly endMs?: number }): void {
    if (!span.context.isSampled) return;
    const { clock, metrics } = this.#ports;
    const nowMs = clock.monotonicMs();
    // The offset between the two clocks is reused until the wall clock is changed. That clock has only whole
    // milliseconds, so with a new offset for each span, a child could appear to end after its parent.
    const aheadMs = clock.nowMs() - nowMs;
    if (Math.abs(aheadMs - this.#wallAheadMs) > CLOCK_STEP_MS) this.#wallAheadMs = aheadMs;
    const [startMs, endMs] = [span.startMs + this.#wallAheadMs, (span.endMs ?? nowMs) + this.#wallAheadMs];
    if (!this.#spans.push({ ...span, startMs, endMs })) metrics.count("drover.telemetry.dropped", { kind: "span" });
  }

  /** Removes and returns the oldest spans. Their times are Unix times in milliseconds. */
  take(countMax: number): TraceSpan[] {
    return Array.from({ length: Math.min(countMax, this.#spans.size) }, () => this.#spans.shift() as TraceSpan);
  }
}
