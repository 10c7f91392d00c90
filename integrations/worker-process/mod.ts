/**
 * Child processes that evaluate the input of users with a limited heap. A worker thread cannot do this safely: if a
 * single allocation goes far beyond its `resourceLimits`, V8 aborts the whole process.
 */
export { answerRequests } from "./child.ts";
export { type HeapLimits, type WorkerEnd, WorkerProcess } from "./parent.ts";
