import { join } from "node:path";
import { type Clock, err, type Logger, ok, ownMember, type Result } from "#core/base";
import { type KeptAllocation, LogPage, type LogPages, type LogPagesRequest } from "#core/model";
import type { KeptLogsRequest } from "#core/rpc";
import { empty } from "#core/schema";
import type { AllocRunner } from "#client/alloc";
import { AllocFiles, KeptLogs, type LogStream, readLogPage, type StreamFrame, type StreamRequest } from "#client/files";
import type { ClientConfig } from "./config.ts";

/** The maximum total size of the pages in the answer to one request. */
const PAGES_BYTES_MAX = 1024 * 1024;
const PAGE_BYTES_MAX = 64 * 1024;

export interface NodeLogsOptions {
  readonly config: ClientConfig;
  readonly runnerOf: (allocId: string) => AllocRunner | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Serves the logs of a node's allocations, including the logs that were kept after garbage collection. */
export class NodeLogs {
  readonly #options: NodeLogsOptions;
  readonly #kept: KeptLogs;

  constructor(options: NodeLogsOptions) {
    const { config, clock, logger } = options;
    const { keepLogsBytes: maxBytes, keepLogsAgeMs: maxAgeMs } = config.garbage;
    this.#options = options;
    this.#kept = new KeptLogs({
      directory: join(config.stateDirectory, "kept-logs"),
      maxBytes,
      maxAgeMs,
      clock,
      logger,
    });
  }

  stream(
    allocId: string,
    { task, stream }: { readonly task: string; readonly stream: LogStream },
    request: StreamRequest,
    signal: AbortSignal,
  ): Result<AsyncIterable<StreamFrame>> {
    const found = this.#find(allocId);
    if (!found)
      return err("not_found", `Unknown allocation "${allocId}"`, {
        hint: "its node has no logs of it; client.gc_keep_logs_mb lets a node keep those of collected allocations",
      });
    if (!found.allocation.tasks?.includes(task)) return err("bad_request", `unknown task name "${task}"`);
    const runner = this.#options.runnerOf(allocId);
    if (runner && !request.follow && !ownMember(runner.report.taskStates, task)?.startedAtMs)
      return err("not_found", `task "${task}" not started yet. No logs available`);
    const follow = request.follow && runner !== undefined;
    return ok(new AllocFiles(found.root).logs(task, stream, { ...request, follow }, signal));
  }

  async pages({ namespace, logs }: LogPagesRequest, signal: AbortSignal): Promise<LogPages> {
    const pageBytes = Math.min(PAGE_BYTES_MAX, Math.floor(PAGES_BYTES_MAX / (logs?.length ?? 1)));
    const pages: LogPage[] = [];
    for (const wanted of logs ?? []) {
      if (signal.aborted) break;
      const found = this.#find(wanted.allocId);
      const isKnown = found?.allocation.namespace === namespace && found.allocation.tasks?.includes(wanted.task);
      const prefix = `${wanted.task}.${wanted.type === "stderr" ? "stderr" : "stdout"}`;
      pages.push(
        found && isKnown ? await readLogPage({ root: found.root, prefix }, wanted, pageBytes) : empty(LogPage),
      );
    }
    return { pages, time: Math.ceil(this.#options.clock.nowMs()) };
  }

  listKept({ namespace, idPrefix, jobId }: KeptLogsRequest): KeptAllocation[] {
    return this.#kept.all.filter(
      (kept) =>
        kept.id.startsWith(idPrefix) &&
        ["", kept.jobId].includes(jobId) &&
        ["", "*", kept.namespace].includes(namespace),
    );
  }

  /** Returns the namespace of an allocation that is on this node, or whose logs were kept. */
  namespaceOf(allocId: string): string | undefined {
    return this.#find(allocId)?.allocation.namespace;
  }

  /** Call this before the files of an allocation are removed. */
  async keep(allocId: string): Promise<void> {
    const found = this.#find(allocId);
    if (found) await this.#kept.keep(found.allocation, found.root);
  }

  removeExpired(): Promise<void> {
    return this.#kept.removeExpired();
  }

  /**
   * Finds the logs of an allocation. Kept logs take precedence, because the original files may be half removed while
   * the runner still exists.
   */
  #find(allocId: string): ReturnType<KeptLogs["find"]> {
    const [kept, runner] = [this.#kept.find(allocId), this.#options.runnerOf(allocId)];
    if (kept || !runner) return kept;
    const { id, name, namespace, jobId, taskGroup, nodeId } = runner.allocation;
    const allocation = { id, name, namespace, jobId, taskGroup, nodeId, tasks: Object.keys(runner.report.taskStates) };
    return { allocation, root: join(this.#options.config.allocDirectory, id) };
  }
}
