import { Worker } from "node:worker_threads";
import { builtEntry } from "#core/base";

/**
 * Starts a compiled entry point as a worker thread. The thread does not inherit the flags of its parent, because they
 * would make it load source files.
 */
export function startWorker(path: string, workerData: unknown): Worker {
  return new Worker(new URL(builtEntry(import.meta.url, path)), { workerData, execArgv: [] });
}
