/** The answer to `/v1/metrics`. */
export interface MetricsAnswer {
  readonly status: number;
  readonly contentType: string;
  /**
   * A long body has several parts, because joining them would block the event loop. Reading them throws if the agent has
   * dropped the answer in favour of newer ones.
   */
  readonly body: string | Iterable<string>;
}
