import { matchesGlob } from "#core/base";

/** Describes a request in the audit log. It contains no token and no body. */
export interface AuditEvent {
  /**
   * `received` is written before an action, and one of the others after it. A change that another region coordinates is
   * first `accepted`, and is `committed` once all regions have agreed.
   */
  readonly event: "received" | "succeeded" | "failed" | "denied" | "forwarded" | "accepted" | "committed";
  /** The sequence number of the `received` line that belongs to the same request. */
  readonly received?: number | undefined;
  readonly action: string;
  readonly method: string;
  readonly path: string;
  readonly namespace: string;
  readonly caller: {
    readonly kind: string;
    readonly accessor: string;
    readonly name: string;
    readonly roles: readonly string[];
    readonly management: boolean;
  };
  readonly address: string;
  readonly requestId?: string;
  readonly status?: number;
  readonly details: Readonly<Record<string, string>>;
}

/** A `filter` block of the configuration. It leaves out the events that match a pattern in each of its lists. */
export interface AuditFilter {
  readonly endpoints?: readonly string[];
  readonly stages?: readonly string[];
  readonly operations?: readonly string[];
}

export function isFilteredOut({ event, path, method }: AuditEvent, filters: readonly AuditFilter[]): boolean {
  const stage = event === "received" ? "OperationReceived" : "OperationComplete";
  return filters.some(
    ({ endpoints, stages, operations }) =>
      matches(path, endpoints) && matches(stage, stages) && matches(method, operations),
  );
}

function matches(text: string, patterns: readonly string[] = []): boolean {
  return patterns.some((pattern) => matchesGlob(text, pattern));
}
