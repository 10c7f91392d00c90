/**
 * Reads the files and logs of an allocation: lists, single files and followed streams. Nothing outside the allocation's
 * directory can be read.
 */
export { AllocFiles, type LogStream } from "./alloc-files.ts";
export type { StreamFrame, StreamRequest } from "./frames.ts";
export { KeptLogs } from "./kept-logs.ts";
export { readLogPage } from "./log-pages.ts";
