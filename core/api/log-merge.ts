import { type Failure, Heap, type Result, slicesOf } from "#core/base";
import {
  type LogLines,
  type LogPage,
  type LogPages,
  type LogPosition,
  LOGS_PER_REQUEST_MAX,
  type WantedLog,
} from "#core/model";

/**
 * The maximum number of concurrent log requests. A command has four connections to its agent, and one of them is taken
 * by the request that waits for new allocations.
 */
const REQUESTS_AT_ONCE_MAX = 3;
/**
 * After a failed request, a node is skipped for this many times the duration of that request. A node that times out
 * therefore rarely delays the logs of the others.
 */
const BACKOFF_FACTOR = 5;

/** One output stream of one task. */
export interface TaskLog {
  /** The region is set only if the logs come from several regions. */
  readonly region?: string | undefined;
  readonly allocId: string;
  readonly allocName: string;
  readonly nodeId: string;
  readonly task: string;
  readonly type: string;
  /** Whether the log only has to be read up to its present end. */
  readonly isFinal: boolean;
}

export interface MergePorts {
  readonly read: (nodeId: string, logs: readonly WantedLog[], region?: string) => Promise<Result<LogPages>>;
  readonly print: (log: TaskLog, lines: LogLines) => void;
  readonly warn: (log: TaskLog, message: string) => void;
  /** Called once when a node stops answering. It is called again only if the node recovers and then fails again. */
  readonly nodeFailed: (nodeId: string, reason: Failure, region?: string) => void;
  readonly nowMs: () => number;
  readonly signal: AbortSignal;
}

interface Reader {
  log: TaskLog;
  readonly lastLines: number | null;
  next: LogPosition | null;
  /** The lines that have been read but not yet printed. Their times are converted to the clock of this machine. */
  readonly waiting: LogLines[];
  hasMore: boolean;
  isDone: boolean;
}

/**
 * Merges many logs and prints their lines in chronological order, with about one page of each log in memory. The
 * position in each log is tracked here and not by the agents, so no line is lost or repeated when an agent restarts.
 */
export class LogMerge {
  readonly #ports: MergePorts;
  #readers = new Map<string, Reader>();
  /** For each node that has failed, the earliest time at which it is asked again. */
  readonly #failedNodes = new Map<string, number>();

  constructor(ports: MergePorts) {
    this.#ports = ports;
  }

  /**
   * Sets the logs to read. A newly added log is read from its last `lastLines` lines, or from its start if that is
   * null.
   */
  setLogs(logs: readonly TaskLog[], lastLines: number | null): void {
    const before = this.#readers;
    this.#readers = new Map([...before].filter(([, { waiting }]) => waiting.length > 0));
    for (const log of logs) {
      const key = `${log.allocId}/${log.task}/${log.type}`;
      const reader = before.get(key) ?? { log, lastLines, next: null, waiting: [], hasMore: false, isDone: false };
      reader.log = log;
      this.#readers.set(key, reader);
    }
  }

  /**
   * Prints the lines that were written before this call. Later ones wait for the next call, because a node that was
   * asked earlier may have lines that belong before them. With `isLast`, no call follows, so the later lines that have
   * already been read are printed too.
   */
  async printNewLines(isLast: boolean): Promise<void> {
    const { nowMs, print, signal } = this.#ports;
    const untilMs = nowMs();
    const readers = [...this.#readers.values()];
    await this.#readAll(readers.filter(({ isDone, hasMore, waiting }) => !isDone && !(hasMore && waiting.length > 0)));
    const heap = new Heap<Reader>((left, right) => nextTimeOf(left) < nextTimeOf(right));
    for (const reader of readers) heap.push(reader);
    for (let reader = heap.pop(); reader && !signal.aborted; reader = heap.pop()) {
      const isDue = nextTimeOf(reader) <= untilMs;
      const lines = isDue || isLast ? reader.waiting.shift() : undefined;
      if (!lines) return;
      print(reader.log, lines);
      if (isDue && reader.hasMore && reader.waiting.length === 0) await this.#read(reader.log.nodeId, [reader]);
      heap.push(reader);
    }
  }

  async #readAll(readers: readonly Reader[]): Promise<void> {
    const byNode = new Map<string, Reader[]>(readers.map(({ log }) => [log.nodeId, []]));
    for (const reader of readers) byNode.get(reader.log.nodeId)?.push(reader);
    const nodes = byNode.entries();
    const work = async (): Promise<void> => {
      for (const [nodeId, ofNode] of nodes)
        for (const slice of slicesOf(ofNode, LOGS_PER_REQUEST_MAX)) await this.#read(nodeId, slice);
    };
    await Promise.all(Array.from({ length: REQUESTS_AT_ONCE_MAX }, work));
  }

  async #read(nodeId: string, readers: readonly Reader[]): Promise<void> {
    const { read, nowMs, nodeFailed, signal } = this.#ports;
    const sentMs = nowMs();
    if (signal.aborted || sentMs < (this.#failedNodes.get(nodeId) ?? 0)) return;
    const region = readers[0]?.log.region;
    const answer = await read(nodeId, readers.map(wantedLogOf), region);
    if (!answer.ok) {
      if (!this.#failedNodes.has(nodeId)) nodeFailed(nodeId, answer.failure, region);
      this.#failedNodes.set(nodeId, nowMs() + BACKOFF_FACTOR * (nowMs() - sentMs));
      return;
    }
    this.#failedNodes.delete(nodeId);
    const { pages, time: nodeMs } = answer.value;
    // The node read its clock during the request. If that reading lies outside the request's time span, the difference
    // is clock skew.
    const skewMs = nodeMs - Math.min(Math.max(nodeMs, sentMs), nowMs());
    // A line dated in the future would block the rest of its log, so it gets time 0 and is printed at once.
    const localTime = (timeMs: number): number => (timeMs > nodeMs ? 0 : timeMs - skewMs);
    for (const [at, reader] of readers.entries()) if (pages?.[at]) this.#take(reader, pages[at], localTime);
  }

  #take(reader: Reader, page: LogPage, localTime: (timeMs: number) => number): void {
    if (page.hasGap) this.#ports.warn(reader.log, "some lines were removed before they could be read");
    for (const { time, text } of page.lines ?? []) reader.waiting.push({ time: localTime(time), text });
    reader.next = page.next ?? reader.next;
    reader.hasMore = page.hasMore;
    reader.isDone = reader.log.isFinal && !page.hasMore;
  }
}

function nextTimeOf({ waiting }: Reader): number {
  return waiting[0]?.time ?? Infinity;
}

function wantedLogOf({ log: { allocId, task, type, isFinal }, next, lastLines }: Reader): WantedLog {
  return { allocId, task, type, from: next, lastLines, waitsForLineEnd: !isFinal };
}
