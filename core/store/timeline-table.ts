import { Timeline } from "#core/model";
import { encodeBinary } from "#core/wire";
import type { RowChange } from "./change.ts";
import { rowKey, RowTable } from "./row-table.ts";
import { SequencedTable } from "./sequenced-table.ts";

const INDEX_DIGITS = 16;

/**
 * Names the timelines that share the limit of one job. Launched and dispatched jobs count as their parent. Each kind
 * has its own share, so that failing allocations cannot push out deployments.
 */
export function jobShareOf({
  kind,
  namespace,
  parentId,
  jobId,
}: Pick<Timeline, "kind" | "namespace" | "parentId" | "jobId">): string {
  return `${kind} ${namespace} ${parentId || jobId}`;
}

/** The timelines by id. Each belongs to two shares, whose sizes are running sums: that of its job, and that of its kind. */
export class TimelineTable {
  readonly rows = new SequencedTable<Timeline>((row) => row.createIndex);
  readonly #byAge = new RowTable<Timeline>();
  readonly #bytes = new Map<string, number>();
  readonly #note: (change: RowChange) => void;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  bytesOf(share: string): number {
    return this.#bytes.get(share) ?? 0;
  }

  /** Returns the timeline of a share that has been unchanged for the longest time. */
  oldestOf(share: string): Timeline | undefined {
    const [oldest] = this.#byAge.values(rowKey(share, ""));
    return oldest;
  }

  put(timeline: Timeline): void {
    const { id, namespace } = timeline;
    const known = this.rows.get(id);
    if (known) this.#account(known, -1);
    this.rows.set(id, timeline);
    this.#account(timeline, 1);
    this.#note({ table: "timelines", id, namespace, kind: "upsert" });
  }

  delete(timeline: Timeline): void {
    const { id, namespace } = timeline;
    this.rows.delete(id);
    this.#account(timeline, -1);
    this.#note({ table: "timelines", id, namespace, kind: "delete" });
  }

  /** The next owner of a namespace with this name must not see the logs of the previous one. */
  deleteNamespace(namespace: string): void {
    for (const timeline of this.rows.clone().values()) if (timeline.namespace === namespace) this.delete(timeline);
  }

  #account(timeline: Timeline, sign: 1 | -1): void {
    const bytes = encodeBinary(Timeline, timeline).length;
    for (const share of [timeline.kind, jobShareOf(timeline)]) {
      const key = rowKey(share, String(timeline.modifyIndex).padStart(INDEX_DIGITS, "0"), timeline.id);
      if (sign === 1) this.#byAge.set(key, timeline);
      else this.#byAge.delete(key);
      const sum = this.bytesOf(share) + sign * bytes;
      if (sum > 0) this.#bytes.set(share, sum);
      else this.#bytes.delete(share);
    }
  }
}
