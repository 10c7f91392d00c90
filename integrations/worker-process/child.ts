import { Worker } from "node:worker_threads";
import { assert } from "#core/base";

const PARENT_CHECK_MS = 250;

/**
 * Kills this process and the commands that it runs once the parent is gone. This needs a thread of its own, because a
 * busy main thread does not notice that its channel has closed, and nobody is left to enforce the time limit.
 */
const GUARD = `const { workerData: parent, parentPort } = require("node:worker_threads");
setInterval(() => process.ppid === parent || process.kill(-process.pid, "SIGKILL"), ${PARENT_CHECK_MS});
parentPort.postMessage("started");`;

/** Answers the requests of the `WorkerProcess` that started this process, one at a time. */
export function answerRequests(answer: (request: never) => object): void {
  const send = process.send?.bind(process);
  assert(send !== undefined, "this module runs in a worker process");
  // Without a listener, SIGUSR1 would open Node's debugger, in which any local user can run code.
  process.on("SIGUSR1", () => {});
  process.on("message", (request) => send(answer(request as never)));
  const guard = new Worker(GUARD, { eval: true, execArgv: [], workerData: process.ppid });
  // A main thread that is already busy would not notice if the guard failed to start.
  guard.once("message", () => {
    guard.unref();
    send("ready");
  });
}
