import { networkInterfaces } from "node:os";
import { type Clock, err, ok, type Result } from "#core/base";
import type { Variable } from "#core/model";
import { addressesOfInterfaces, deniedByDefault } from "#core/template";
import { type QueryOptions, SharedQueries } from "./queries.ts";
import { rendererLimits, TemplateRenderer } from "./renderer.ts";
import type { TemplateSettings } from "./settings.ts";
import { liveSources, type TaskAccess } from "./sources.ts";
import { TaskTemplates, type TemplatesOfTask } from "./task-templates.ts";
import { type ReadingTask, watchVariable } from "./variables.ts";

/** The time limit of one rendering. Exceeding it fails the task, so it is generous enough for a fully loaded node. */
const RENDER_LIMIT_MS = 5_000;

export interface NodeTemplatesOptions extends Omit<QueryOptions, "waitMs"> {
  readonly settings: TemplateSettings;
  readonly region: string;
  readonly clock: Clock;
}

/** The process and the queries that the templates of all tasks on a node share. Both end when no task uses them. */
export class NodeTemplates {
  readonly #options: NodeTemplatesOptions;
  readonly #renderer = new TemplateRenderer({ ...rendererLimits, timeMs: RENDER_LIMIT_MS });
  readonly #queries: SharedQueries;

  constructor(options: NodeTemplatesOptions) {
    this.#options = options;
    this.#queries = new SharedQueries({ ...options, waitMs: options.settings.queryWaitMs });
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

  prepare(reading: TaskAccess, task: TemplatesOfTask): Result<TaskTemplates> {
    return TaskTemplates.prepare({
      ...this.#options,
      ...task,
      addresses: addressesOfInterfaces(networkInterfaces()),
      denied: this.#options.settings.denied ?? deniedByDefault,
      variableScope: { namespace: reading.allocation.namespace, region: this.#options.region },
      renderer: this.#renderer,
      sources: liveSources(this.#queries, reading, this.#options.region),
    });
  }
}
