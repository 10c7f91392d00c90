/** Limits for one rendering. On a node, the worker process also has time and memory limits. */
export interface Limits {
  /**
   * The maximum number of steps. Each action, iteration and function call is one step, and work on large values counts
   * as several.
   */
  readonly stepsMax: number;
  /** The maximum length of the output, in characters. */
  readonly outputMax: number;
  /** The maximum depth to which templates may call other templates. */
  readonly depthMax: number;
  /** The maximum length of a source in Go's template language, in characters. */
  readonly sourceMax: number;
  /**
   * The maximum length of a Handlebars source, in characters. It is lower than `sourceMax`, because in Handlebars only
   * function calls count as steps, so `stepsMax` does not limit the remaining work.
   */
  readonly handlebarsSourceMax: number;
}

export const defaultLimits: Limits = {
  stepsMax: 2_000_000,
  outputMax: 16 * 1024 * 1024,
  depthMax: 500,
  sourceMax: 1024 * 1024,
  handlebarsSourceMax: 16 * 1024,
};
