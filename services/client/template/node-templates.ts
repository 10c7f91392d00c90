import { networkInterfaces } from "node:os";
import { getHeapStatistics } from "node:v8";
import { type Clock, err, ok, type Result, Turns } from "#core/base";
import type { Variable } from "#core/model";
import { addressesOfInterfaces, deniedByDefault } from "#core/template";
import { NodeBudget } from "./budget.ts";
import { type QueryOptions, SharedQueries } from "./queries.ts";
import { rendererLimits, TemplateRenderer } from "./renderer.ts";
import type { TemplateSettings } from "./settings.ts";
import { liveSources, type RegionOfNode, type TaskAccess } from "./sources.ts";
import { TaskTemplates, type TemplatesOfTask } from "./task-templates.ts";
import { type ReadingTask, watchVariable } from "./variables.ts";

/** The time limit of one rendering. Exceeding it fails the task, so it is generous enough for a fully loaded node. */
const RENDER_LIMIT_MS = 5_000;
/** The time between the beginnings of two turns. It is twice their length, so that the agent has time for other work. */
const TURN_INTERVAL_MS = 20;
/** The part of the heap that templates may fill. It is small, because data needs several times its counted length. */
const HEAP_FRACTION_MAX = 1 / 8;

export interface NodeTemplatesOptions extends Omit<QueryOptions, "waitMs">, RegionOfNode {
  readonly settings: TemplateSettings;
  readonly clock: Clock;
  /** Replaces the limit on the memory of all templates in tests. */
  readonly bytesMax?: number;
}

/** The process and the queries that the templates of all tasks on a node share. Both end when no task uses them. */
export class NodeTemplates {
  readonly #options: NodeTemplatesOptions;
  readonly #renderer = new TemplateRenderer({ ...rendererLimits, timeMs: RENDER_LIMIT_MS });
  readonly #queries: SharedQueries;
  readonly #budget: NodeBudget;

  constructor(options: NodeTemplatesOptions) {
    this.#options = options;
    const { timers, clock, bytesMax = Math.floor(getHeapStatistics().heap_size_limit * HEAP_FRACTION_MAX) } = options;
    const turns = new Turns((run) => timers.after(TURN_INTERVAL_MS, run), {
      countMax: Infinity,
      nowMs: () => clock.monotonicMs(),
    });
    this.#budget = new NodeBudget(turns, bytesMax);
    this.#queries = new SharedQueries({ ...options, waitMs: options.settings.queryWaitMs }, turns);
  }

  /**
   * Waits until a variable exists, and calls `missing` whenever a server says that it does not.
   * Resolves with undefined if the signal aborts first.
   */
  variable(
    task: ReadingTask,
    path: string,
    signal: AbortSignal,
    missing: () => void,
  ): Promise<Result<Variable> | undefined> {
    if (signal.aborted) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const end = (variable: Result<Variable> | undefined): void => {
        watch.stop();
        signal.removeEventListener("abort", abort);
        resolve(variable);
      };
      const abort = (): void => end(undefined);
      const denied = (reason: string): void => end(err("denied", reason));
      const watch = watchVariable({ queries: this.#queries, task, denied }, path, (variable) =>
        variable ? end(ok(variable)) : missing(),
      );
      signal.addEventListener("abort", abort);
    });
  }

  prepare(reading: TaskAccess, task: TemplatesOfTask): Promise<Result<TaskTemplates>> {
    const share = this.#budget.shareFor(reading.allocation.namespace);
    return TaskTemplates.prepare({
      ...this.#options,
      ...task,
      addresses: addressesOfInterfaces(networkInterfaces()),
      denied: this.#options.settings.denied ?? deniedByDefault,
      variableScope: { namespace: reading.allocation.namespace, region: this.#options.region },
      renderer: this.#renderer,
      sources: liveSources(this.#queries, reading, this.#options, share),
      share,
    });
  }
}
