/** The timeout for ordinary requests. */
const SILENCE_MS = 30_000;
/**
 * The timeout for requests that may block. An agent answers a blocking query within five minutes, or a little later if
 * many queries are waiting.
 */
const BLOCKING_MS = 360_000;

/** The timeouts for a silent agent: one for ordinary requests, and one for those that may block. */
export interface Patience {
  readonly silenceMs: number;
  readonly blockingMs: number;
}

export const defaultPatience: Patience = { silenceMs: SILENCE_MS, blockingMs: BLOCKING_MS };

/**
 * Returns how long an agent may take to send the next byte, where 0 means that there is no limit. Requests that follow
 * a log get no data while nothing happens, and a query with an index waits for a change.
 */
export function silenceAllowed(path: string, { silenceMs, blockingMs }: Patience): number {
  const query = new URLSearchParams(path.split("?")[1]);
  if (query.get("follow") === "true" || /^\/v1\/(?:event\/stream|agent\/monitor)\b/.test(path)) return 0;
  // A volume plugin, a large snapshot or a profile may take minutes before the agent can answer.
  if (/^\/v1\/(?:volume\/host\/|operator\/snapshot|agent\/pprof\/)/.test(path)) return blockingMs;
  return Number(query.get("index") ?? 0) > 0 ? blockingMs : silenceMs;
}
