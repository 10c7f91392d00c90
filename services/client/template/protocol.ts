import type { Result } from "#core/base";
import type { EncodedAnswer, NetworkAddress, Pass, TemplateText, VariableScope } from "#core/template";

/**
 * The time limit for a command that the template function `plugin` runs. If a template may call `plugin`, its own time
 * limit is extended by this much.
 */
export const PLUGIN_LIMIT_MS = 30_000;

/** A request to the worker process to render a template once. */
export interface RenderJob {
  readonly text: TemplateText;
  /** The known answers, each with the name of its dependency. */
  readonly answers: readonly (readonly [string, EncodedAnswer])[];
  readonly settings: RenderSettings;
}

/** The settings and the parts of the machine that the template can see. */
export interface RenderSettings {
  readonly nowMs: number;
  readonly environment: Readonly<Record<string, string>>;
  readonly unknownVariables?: readonly string[] | undefined;
  readonly addresses: readonly NetworkAddress[];
  readonly variableScope?: VariableScope | undefined;
  readonly failsOnMissingKey: boolean;
  /** The functions that the template may not call. */
  readonly denied: readonly string[];
  readonly sandbox: Sandbox;
}

/**
 * The folders in which the templates of a task may read and write: the task's own folder and the shared folder of its
 * allocation.
 */
export interface Sandbox {
  /** The folder to which relative paths refer. */
  readonly base: string;
  readonly roots: readonly string[];
  /** Whether `/local`, `/secrets` and `/alloc` mean the folders that the task sees under these names. */
  readonly isIsolated?: boolean | undefined;
  readonly readsAllFiles?: boolean | undefined;
}

export interface RenderReply {
  readonly pass: Result<Pass>;
}
