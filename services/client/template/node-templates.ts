import { networkInterfaces } from "node:os";
import type { Clock, Result } from "#core/base";
import { addressesOfInterfaces, deniedByDefault } from "#core/template";
import { type QueryOptions, SharedQueries } from "./queries.ts";
import { rendererLimits, TemplateRenderer } from "./renderer.ts";
import type { TemplateSettings } from "./settings.ts";
import { liveSources } from "./sources.ts";
import { TaskTemplates, type TemplatesOfTask } from "./task-templates.ts";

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

  prepare(namespace: string, task: TemplatesOfTask): Result<TaskTemplates> {
    return TaskTemplates.prepare({
      ...this.#options,
      ...task,
      addresses: addressesOfInterfaces(networkInterfaces()),
      denied: this.#options.settings.denied ?? deniedByDefault,
      renderer: this.#renderer,
      sources: liveSources(this.#queries, namespace, this.#options.region),
    });
  }
}
