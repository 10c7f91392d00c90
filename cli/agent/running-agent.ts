import type { Result } from "#core/base";
import type { DataDirectory } from "./data-directory.ts";

export interface Agent {
  readonly httpPort: number;
  readonly directory: DataDirectory;
  /**
   * Stops the agent within five seconds. With `-dev`, the tasks are stopped and all files are removed; otherwise the
   * tasks keep running. When `hurry` aborts, tasks that are still stopping are killed at once. With `isForGood`, a
   * server also gives up its place among the voters.
   */
  leave(hurry: AbortSignal, isForGood?: boolean): Promise<Result<void>>;
}
