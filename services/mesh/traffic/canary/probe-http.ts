import { err, ok, type Result, Secret, type Timers } from "#core/base";
import {
  type CheckOutcome,
  outcomeOfSamples,
  outcomeOfStatus,
  type PrometheusSource,
  type WebSource,
} from "#core/canary";
import { sendHttp } from "./http.ts";
import { shown } from "./printable.ts";
import { type Env, resolveHeaders } from "./secrets.ts";

/** The settings of one run of a check. */
export interface ProbeContext {
  readonly env: Env;
  readonly timers: Timers;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

const BODY_MAX = 1024 * 1024;

/**
 * Requests a web page and checks its status code. The check fails if the status is wrong or the page does not answer.
 * Any other error, such as a missing secret, makes the outcome inconclusive.
 */
export async function probeWeb(source: WebSource, context: ProbeContext): Promise<CheckOutcome> {
  const headers = resolveHeaders(source, context.env);
  if (!headers.ok) return inconclusive(headers.failure.message);
  const { timers, timeoutMs, signal } = context;
  const url = new Secret(source.url);
  const answer = await sendHttp({ method: "GET", url, headers: headers.value, timeoutMs, signal, bodyMax: 0 }, timers);
  if (answer.ok) return outcomeOfStatus(answer.value.status, source.status);
  const { code, message } = answer.failure;
  return code === "timeout" || code === "unavailable" ? { verdict: "fail", reason: message } : inconclusive(message);
}

/**
 * Sends a query to Prometheus and compares the samples with the limits. If the query fails, the outcome is
 * inconclusive, because that says nothing about the new version.
 */
export async function probePrometheus(source: PrometheusSource, context: ProbeContext): Promise<CheckOutcome> {
  const series = await queryPrometheus(source, context);
  return series.ok ? outcomeOfSamples(series.value.flat(), source) : inconclusive(series.failure.message);
}

interface QueryTime {
  readonly endMs?: number;
  readonly range?: { readonly startMs: number; readonly stepMs: number };
}

/** Returns the values of each series that a query finds, the oldest first. Without a range, each series has one. */
export async function queryPrometheus(
  source: Pick<PrometheusSource, "address" | "query" | "headers" | "secretHeaders">,
  { env, timers, timeoutMs, signal }: ProbeContext,
  { endMs, range }: QueryTime = {},
): Promise<Result<number[][]>> {
  const headers = resolveHeaders(source, env);
  if (!headers.ok) return headers;
  const query = new URLSearchParams({ query: source.query, timeout: `${Math.ceil(timeoutMs)}ms` });
  const timesMs = range ? { start: range.startMs, end: endMs, step: range.stepMs } : { time: endMs };
  for (const [name, ms] of Object.entries(timesMs)) if (ms !== undefined) query.set(name, String(ms / 1000));
  const path = `/api/v1/${range ? "query_range" : "query"}?${query.toString()}`;
  const url = new Secret(`${source.address.replace(/(?<!\/)\/+$/, "")}${path}`);
  const answer = await sendHttp(
    { method: "GET", url, headers: headers.value, timeoutMs, signal, bodyMax: BODY_MAX },
    timers,
  );
  if (!answer.ok) return err(answer.failure.code, `Prometheus: ${answer.failure.message}`);
  const series = seriesIn(answer.value.text, range && (endMs ?? 0) - range.stepMs / 2);
  return typeof series === "string"
    ? err("invalid", `Prometheus: status ${answer.value.status}: ${series}`)
    : ok(series);
}

interface QueryAnswer {
  readonly status?: string;
  readonly error?: unknown;
  readonly data?: { readonly resultType?: string; readonly result?: unknown };
}

/**
 * Returns the values of a scalar or an instant vector, or a message that says what is wrong. With `freshMs`, it expects
 * the answer to a range query, and leaves out the series that have ended before that time.
 */
function seriesIn(text: string, freshMs: number | undefined): number[][] | string {
  const parsed = parse(text);
  if (parsed?.status !== "success")
    return typeof parsed?.error === "string" ? shown(parsed.error) : "the answer does not come from Prometheus";
  const { resultType, result } = parsed.data ?? {};
  if (resultType === "scalar") return [[sampleOf(result)]];
  if (freshMs !== undefined && resultType === "matrix" && Array.isArray(result))
    return result.flatMap((each: { readonly values?: unknown } | null) => {
      const pairs: unknown[] = Array.isArray(each?.values) ? each.values : [];
      const last = pairs.at(-1);
      return Array.isArray(last) && Number(last[0]) * 1000 >= freshMs ? [pairs.map(sampleOf)] : [];
    });
  if (resultType !== "vector" || !Array.isArray(result)) return "the query gives neither a vector nor a scalar";
  return result.map((each: { readonly value?: unknown } | null) => [sampleOf(each?.value)]);
}

function parse(text: string): QueryAnswer | undefined {
  try {
    const value = JSON.parse(text) as QueryAnswer | null;
    return value ?? undefined;
  } catch {
    return undefined;
  }
}

/**
 * Reads a sample such as `[1700000000.1, "0.25"]`. Prometheus writes infinity as `+Inf` or `-Inf`. Anything that is not
 * a number becomes NaN.
 */
function sampleOf(pair: unknown): number {
  const value: unknown = Array.isArray(pair) ? pair[1] : undefined;
  const text = typeof value === "string" || typeof value === "number" ? String(value) : "NaN";
  if (/^[+-]?Inf$/.test(text)) return text.startsWith("-") ? -Infinity : Infinity;
  return text === "" ? Number.NaN : Number(text);
}

function inconclusive(reason: string): CheckOutcome {
  return { verdict: "inconclusive", reason };
}
