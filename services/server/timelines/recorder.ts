import { type Clock, failureOf, type Logger, type Result, shortId, type TimerHandle, type Timers } from "#core/base";
import { type Command, oldestExpired, trimmedTimeline } from "#core/fsm";
import { type Deployment, Timeline, type TimelineEvent } from "#core/model";
import { type ChangeSet, jobShareOf, type Store } from "#core/store";
import type { Metrics } from "#core/telemetry";
import { encodeBinary } from "#core/wire";
import {
  describeAllocation,
  describeDeployment,
  failedStatusAt,
  type FailedAllocation,
  timelineEvent,
} from "./describe.ts";
import { type AskNode, withEvidence } from "./evidence.ts";

const WRITE_EVERY_MS = 1000;
/** The maximum size of the timelines in one log entry. At most one such entry is written per second. */
export const WRITTEN_BYTES_MAX = 64 * 1024;
/** The maximum numbers of timelines that wait to be written. Further ones are dropped. */
const WAITING_DEPLOYMENTS_MAX = 2000;
const WAITING_ALLOCATIONS_MAX = 500;
const WAITING_PER_JOB_MAX = 50;
/** The maximum number of unwritten events of a deployment. Beyond it, failed allocations are counted, not listed. */
const WAITING_EVENTS_MAX = 20;
const ASKED_AT_ONCE = 8;
/** A new leader looks back this far for failures that its predecessor may not have written. */
const CATCH_UP_MS = 60_000;

interface RecorderPorts {
  readonly store: Store;
  readonly propose: (command: Command) => Promise<Result<unknown>>;
  readonly askNode: AskNode;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

interface RecorderOptions {
  /** With 0, nothing is recorded and all timelines are removed. */
  readonly retentionMs: number;
  readonly logLines: number;
}

/** A failed allocation whose timeline has not been written yet. */
interface Waiting extends FailedAllocation {
  /** The timeline with the answers of the node, or "asking" while they are awaited. */
  complete?: Timeline | "asking";
}

/** Writes timelines during one term of a leader. See docs/decisions/0142-the-leader-writes-timelines.md. */
export class TimelineRecorder {
  readonly #ports: RecorderPorts;
  readonly #options: RecorderOptions;
  /** These timelines contain only the events that have not been written yet. */
  readonly #deployments = new Map<string, Timeline>();
  readonly #allocations = new Map<string, Waiting>();
  readonly #waitingOfJob = new Map<string, number>();
  #asking = 0;
  #timer: TimerHandle | undefined;
  #isStopped = false;

  constructor(ports: RecorderPorts, options: RecorderOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#writeLater();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /**
   * Turns changes into timelines immediately, because garbage collection may remove their objects before the next
   * write.
   */
  changed({ rows, allocations }: ChangeSet): void {
    if (this.#options.retentionMs === 0) return;
    const { store, logger } = this.#ports;
    try {
      for (const { slot, event } of allocations) if (event !== "deleted") this.#noteAllocation(slot);
      for (const { table, id } of rows) if (table === "deployments") this.#noteDeployment(store.deployments.get(id));
    } catch (error) {
      // This runs while a log entry is being applied, so an uncaught error would stop the server.
      logger.log("error", "a timeline could not be recorded because of a bug", { reason: failureOf(error).message });
    }
  }

  /** Finds the timelines that the previous leader has not written. It yields often, so that other work can run. */
  *catchUp(): Generator<undefined, void, undefined> {
    if (this.#options.retentionMs === 0) return;
    const { store, clock } = this.#ports;
    const sinceMs = clock.nowMs() - Math.min(CATCH_UP_MS, this.#options.retentionMs);
    const { createIndex, modifyIndex, modifyTimeMs } = store.allocations.columns;
    // Skip objects that come from a restored snapshot, so that the restored state stays exactly as it was saved.
    const restoredIndex = store.restoration.index;
    const held = store.hold();
    try {
      for (let slot = 0; slot < store.allocations.slotEnd && !this.#isStopped; slot++) {
        const isRecent = modifyTimeMs.get(slot) >= sinceMs && modifyIndex.get(slot) > restoredIndex;
        if (isRecent && createIndex.get(slot) !== 0) this.#noteAllocation(slot);
        if (slot % 16 === 0) yield;
      }
    } finally {
      held[Symbol.dispose]();
    }
    for (const { id, modifyTimeMs: changedAtMs, modifyIndex: index } of store.deployments.clone().values()) {
      const mayBeBehind = index > restoredIndex && (changedAtMs >= sinceMs || store.timelines.rows.get(id));
      if (mayBeBehind) this.#noteDeployment(store.deployments.get(id));
      yield;
    }
  }

  #noteDeployment(deployment: Deployment | undefined, failure?: TimelineEvent): void {
    if (!deployment) return;
    const [stored, waiting] = [
      this.#ports.store.timelines.rows.get(deployment.id),
      this.#deployments.get(deployment.id),
    ];
    const unwritten = waiting?.events ?? [];
    const now = describeDeployment(deployment, [...(stored?.events ?? []), ...unwritten]);
    const isCrowded = failure !== undefined && unwritten.length >= WAITING_EVENTS_MAX;
    const added = failure ? [failure].filter(() => !isCrowded) : (now.events ?? []);
    if (added.length === 0 && !isCrowded) return;
    if (!waiting && this.#deployments.size >= WAITING_DEPLOYMENTS_MAX) return this.#dropped();
    const isOutdated = ({ type, subject }: TimelineEvent): boolean =>
      type === "Progress" && added.some((event) => event.type === type && event.subject === subject);
    const events = [...unwritten.filter((event) => !isOutdated(event)), ...added];
    const omittedEvents = (waiting?.omittedEvents ?? 0) + Number(isCrowded);
    const timeline = trimmedTimeline({ ...now, events, omittedEvents });
    if (timeline) this.#deployments.set(deployment.id, timeline);
  }

  #noteAllocation(slot: number): void {
    const { store } = this.#ports;
    const status = failedStatusAt(store, slot);
    if (status === undefined) return;
    const [id, { namespace, parentId, id: jobId }] = [store.allocations.idAt(slot), store.allocations.jobAt(slot)];
    const known = this.#allocations.get(id)?.timeline ?? store.timelines.rows.get(id);
    if (known?.status === status) return;
    if (!this.#allocations.has(id) && !this.#reserve(jobShareOf({ kind: "allocation", namespace, parentId, jobId })))
      return this.#dropped();
    const failed = describeAllocation(store, slot, status);
    this.#allocations.set(id, failed);
    this.#askNodes();
    const { name, verdict, deploymentId } = failed.timeline;
    if (known || !store.activeDeployments.has(deploymentId)) return;
    const timeMs = store.allocations.columns.modifyTimeMs.get(slot);
    const event = timelineEvent(timeMs, "Allocation", shortId(id), `${name} is ${status}: ${verdict}`);
    this.#noteDeployment(store.deployments.get(deploymentId), event);
  }

  #reserve(share: string): boolean {
    const count = this.#waitingOfJob.get(share) ?? 0;
    if (count >= WAITING_PER_JOB_MAX || this.#allocations.size >= WAITING_ALLOCATIONS_MAX) return false;
    this.#waitingOfJob.set(share, count + 1);
    return true;
  }

  #release({ timeline }: Waiting): void {
    const share = jobShareOf(timeline);
    const count = (this.#waitingOfJob.get(share) ?? 0) - 1;
    if (count > 0) this.#waitingOfJob.set(share, count);
    else this.#waitingOfJob.delete(share);
    this.#allocations.delete(timeline.id);
  }

  #dropped(): void {
    this.#ports.metrics.count("drover.telemetry.dropped", { kind: "timeline" });
  }

  #askNodes(): void {
    for (const waiting of this.#allocations.values()) {
      if (this.#asking >= ASKED_AT_ONCE || this.#isStopped) return;
      if (!waiting.complete) void this.#ask(waiting);
    }
  }

  async #ask(waiting: Waiting): Promise<void> {
    this.#asking++;
    waiting.complete = "asking";
    const asked = withEvidence(waiting, this.#options.logLines, this.#ports.askNode);
    const complete = trimmedTimeline(await asked.catch(() => waiting.timeline));
    if (complete) waiting.complete = complete;
    else if (this.#allocations.get(waiting.timeline.id) === waiting) this.#release(waiting);
    this.#asking--;
    this.#askNodes();
  }

  #writeLater(): void {
    if (this.#isStopped) return;
    this.#timer = this.#ports.timers.after(WRITE_EVERY_MS, () => void this.#write().finally(() => this.#writeLater()));
  }

  /** Writes the next batch. Timelines stay queued until their write succeeds, so the next call retries a failure. */
  async #write(): Promise<void> {
    const { store, clock, propose } = this.#ports;
    const keptSinceMs = Math.floor(clock.nowMs() - this.#options.retentionMs);
    const timelines = this.#nextBatch();
    if (timelines.length === 0 && oldestExpired(store, keptSinceMs).length === 0) return;
    const written = await propose({ name: "timelinesUpdate", payload: { timelines, keptSinceMs } });
    if (written.ok) for (const timeline of timelines) this.#forget(timeline);
  }

  /** Selects the timelines for one entry. Deployments and allocations alternate, so that neither starves the other. */
  #nextBatch(): Timeline[] {
    const allocations = [...this.#allocations.values()].flatMap(({ complete }) =>
      typeof complete === "object" ? [complete] : [],
    );
    const deployments = [...this.#deployments.values()];
    const batch: Timeline[] = [];
    let bytes = 0;
    for (let at = 0; at < Math.max(allocations.length, deployments.length); at++)
      for (const timeline of [deployments[at], allocations[at]].filter((each) => each !== undefined)) {
        bytes += encodeBinary(Timeline, timeline).length;
        if (bytes > WRITTEN_BYTES_MAX) return batch;
        batch.push(timeline);
      }
    return batch;
  }

  /** Removes a written timeline from the queue, but keeps the events that were added during the write. */
  #forget(written: Timeline): void {
    const [allocation, deployment] = [this.#allocations.get(written.id), this.#deployments.get(written.id)];
    if (allocation?.complete === written) this.#release(allocation);
    if (!deployment) return;
    this.#deployments.delete(written.id);
    if (deployment === written) return;
    const events = (deployment.events ?? []).filter((event) => !written.events?.includes(event));
    const omittedEvents = deployment.omittedEvents - written.omittedEvents;
    this.#deployments.set(written.id, { ...deployment, events, omittedEvents });
  }
}
