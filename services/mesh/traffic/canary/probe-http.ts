import { Secret, type Timers } from "#core/base";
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
  const headers = resolveHeaders(source, context.env);
  if (!headers.ok) return inconclusive(headers.failure.message);
  const { timers, timeoutMs, signal } = context;
  const query = new URLSearchParams({ query: source.query, timeout: `${Math.ceil(timeoutMs)}ms` });
  const url = new Secret(`${source.address.replace(/(?<!\/)\/+$/, "")}/api/v1/query?${query.toString()}`);
  const answer = await sendHttp(
    { method: "GET", url, headers: headers.value, timeoutMs, signal, bodyMax: BODY_MAX },
    timers,
  );
  if (!answer.ok) return inconclusive(`Prometheus: ${answer.failure.message}`);
  const samples = samplesIn(answer.value.text);
  if (typeof samples === "string") return inconclusive(`Prometheus: status ${answer.value.status}: ${samples}`);
  return outcomeOfSamples(samples, source);
}

interface QueryAnswer {
  readonly status?: string;
  readonly error?: unknown;
  readonly data?: { readonly resultType?: string; readonly result?: unknown };
}

/** Returns the values of a scalar or an instant vector, or a message that says what is wrong. */
function samplesIn(text: string): number[] | string {
  const parsed = parse(text);
  if (parsed?.status !== "success")
    return typeof parsed?.error === "string" ? shown(parsed.error) : "the answer does not come from Prometheus";
  const { resultType, result } = parsed.data ?? {};
  if (resultType === "scalar") return [sampleOf(result)];
  if (resultType !== "vector" || !Array.isArray(result)) return "the query gives neither a vector nor a scalar";
  return result.map((each: { readonly value?: unknown } | null) => sampleOf(each?.value));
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
