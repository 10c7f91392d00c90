import type { MetricsAnswer } from "#core/api";
import { metricsJsonPieces, prometheusPieces, type Telemetry } from "#core/telemetry";
import { inSlices } from "./machine.ts";

/** The approximate length of the parts in which a long answer is sent. */
const PART_LENGTH = 256 * 1024;
/**
 * An answer with several parts is cached for the time that it took to build, multiplied by this factor. Anybody may
 * read the metrics, and could otherwise keep a large region's leader busy with them.
 */
const REUSE_FACTOR = 4;
/** The maximum number of long answers in memory. Each reader that stalls would otherwise keep one of its own. */
const KEPT_MAX = 4;

const JSON_FORMAT = { contentType: "application/json", piecesOf: metricsJsonPieces };
const PROMETHEUS = {
  contentType: "text/plain; version=0.0.4; charset=utf-8; escaping=underscores",
  piecesOf: prometheusPieces,
};
const REFUSED = { status: 415, contentType: "text/plain; charset=utf-8", body: "Prometheus is not enabled" };

type Format = typeof JSON_FORMAT;

class LongBody implements Iterable<string> {
  #parts: readonly string[] | undefined;
  readonly #count: number;

  constructor(parts: readonly string[]) {
    this.#parts = parts;
    this.#count = parts.length;
  }

  drop(): void {
    this.#parts = undefined;
  }

  *[Symbol.iterator](): Generator<string> {
    for (let at = 0; at < this.#count; at++) {
      if (!this.#parts) throw new Error("a reader of the metrics was cut off, because it is slower than their updates");
      yield this.#parts[at] as string;
    }
  }
}

/** Answers `/v1/metrics`. Requests that arrive while an answer is being built share it. */
export class MetricsPage {
  readonly #telemetry: Telemetry;
  readonly #allowsPrometheus: boolean;
  readonly #latest = new Map<Format, { readonly answer: Promise<MetricsAnswer>; untilMs: number }>();
  readonly #kept: WeakRef<LongBody>[] = [];

  constructor(telemetry: Telemetry, isDev: boolean) {
    this.#telemetry = telemetry;
    this.#allowsPrometheus = telemetry.settings.prometheus_metrics ?? isDev;
  }

  readonly read = async (formatName: string): Promise<MetricsAnswer> => {
    const format = formatName === "prometheus" ? PROMETHEUS : JSON_FORMAT;
    if (format === PROMETHEUS && !this.#allowsPrometheus) return REFUSED;
    const { clock } = this.#telemetry;
    const [known, startMs] = [this.#latest.get(format), clock.monotonicMs()];
    if (known && startMs < known.untilMs) return known.answer;
    const latest = { answer: inSlices(this.#build(format)), untilMs: Infinity };
    this.#latest.set(format, latest);
    const answer = await latest.answer.finally(() => (latest.untilMs = 0));
    const endMs = clock.monotonicMs();
    if (typeof answer.body !== "string") latest.untilMs = endMs + REUSE_FACTOR * (endMs - startMs);
    return answer;
  };

  *#build({ contentType, piecesOf }: Format): Generator<undefined, MetricsAnswer, undefined> {
    const parts: string[] = [];
    let [pieces, length]: [string[], number] = [[], 0];
    for (const piece of piecesOf(yield* this.#telemetry.metrics.snapshot())) {
      if (length >= PART_LENGTH) {
        parts.push(pieces.join(""));
        [pieces, length] = [[], 0];
      }
      pieces.push(piece);
      length += piece.length;
      yield;
    }
    const last = pieces.join("");
    return { status: 200, contentType, body: parts.length === 0 ? last : this.#keep(new LongBody([...parts, last])) };
  }

  #keep(body: LongBody): LongBody {
    if (this.#kept.push(new WeakRef(body)) > KEPT_MAX) this.#kept.shift()?.deref()?.drop();
    return body;
  }
}
