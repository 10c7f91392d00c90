/** The answer to `/v1/metrics`. A long body has several parts, because joining them would block the event loop. */
export interface MetricsAnswer {
  readonly status: number;
  readonly contentType: string;
  readonly parts: readonly string[];
}
