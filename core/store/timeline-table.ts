import { Timeline } from "#core/model";
import { encodeBinary } from "#core/wire";
import type { RowChange } from "./change.ts";
import { rowKey, RowTable } from "./row-table.ts";
import { SequencedTable } from "./sequenced-table.ts";

const INDEX_DIGITS = 16;

/**
 * Returns the key of a job's share. A share is a set of timelines with a common size limit. Launched and dispatched
 * jobs use the share of their parent. A job has one share for each kind of timeline, so that the timelines of failing
 * allocations cannot push out those of deployments.
 */
export function jobShareOf({
  kind,
  namespace,
  parentId,
  jobId,
}: Pick<Timeline, "kind" | "namespace" | "parentId" | "jobId">): string {
  return `${kind} ${namespace} ${parentId || jobId}`;
}

/** The timelines by id. Each counts towards two shares, its job's and its kind's, whose total sizes are kept here. */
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

  /** Deletes a namespace's timelines, so that the owner of a later namespace with this name cannot read their logs. */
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
