import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { type ResourceLimits, Worker } from "node:worker_threads";
import { assert } from "#core/base";

/**
 * Returns the URL of the compiled entry point of a worker or process, such as `services/server/log/worker.js`. The file
 * is always in `dist`, even if the caller runs from source in a test, because a worker thread cannot load TypeScript.
 */
export function builtEntry(path: string): URL {
  const own = fileURLToPath(import.meta.url);
  const parts = own.split("/");
  const home = parts.lastIndexOf("services");
  const root = parts[home - 1] === "dist" ? parts.slice(0, home - 1) : parts.slice(0, home);
  const url = new URL(`file://${root.join("/")}/dist/${path}`);
  assert(existsSync(url), () => `${url.pathname} is not built: run npm run build`);
  return url;
}

/**
 * Starts a compiled entry point as a worker thread. The thread does not inherit the flags of its parent, because they
 * would make it load source files.
 */
export function startWorker(path: string, workerData: unknown, resourceLimits: ResourceLimits = {}): Worker {
  return new Worker(builtEntry(path), { workerData, execArgv: [], resourceLimits });
}
