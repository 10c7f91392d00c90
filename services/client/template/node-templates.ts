import { networkInterfaces } from "node:os";
import type { Clock, Result } from "#core/base";
import type { Variable } from "#core/model";
import { addressesOfInterfaces, deniedByDefault } from "#core/template";
import { type QueryOptions, SharedQueries } from "./queries.ts";
import { rendererLimits, TemplateRenderer } from "./renderer.ts";
import type { TemplateSettings } from "./settings.ts";
import { liveSources } from "./sources.ts";
import { TaskTemplates, type TemplatesOfTask } from "./task-templates.ts";
import { watchVariable } from "./variables.ts";

/** A template that takes too long fails its task, so the limit allows for a node whose tasks use all processors. */
const RENDER_LIMIT_MS = 5_000;

export interface NodeTemplatesOptions extends Omit<QueryOptions, "waitMs"> {
  readonly settings: TemplateSettings;
  readonly region: string;
  readonly clock: Clock;
}

/** The thread and the queries that the templates of all tasks on a node share. Both end when no task uses them. */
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
  variable(namespace: string, path: string, signal: AbortSignal, missing: () => void): Promise<Variable | undefined> {
    if (signal.aborted) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const end = (variable: Variable | undefined): void => {
        watch.stop();
        signal.removeEventListener("abort", abort);
        resolve(variable);
      };
      const abort = (): void => end(undefined);
      const watch = watchVariable(this.#queries, namespace, path, (variable) => (variable ? end(variable) : missing()));
      signal.addEventListener("abort", abort);
    });
  }

  prepare(namespace: string, task: TemplatesOfTask): Result<TaskTemplates> {
    return TaskTemplates.prepare({
      ...this.#options,
      ...task,
      addresses: addressesOfInterfaces(networkInterfaces()),
      denied: this.#options.settings.denied ?? deniedByDefault,
      variableScope: { namespace, region: this.#options.region },
      renderer: this.#renderer,
      sources: liveSources(this.#queries, namespace, this.#options.region),
    });
  }
}
