/**
 * Follows paths that a user has chosen, in folders that a task can change at any moment, without ever leaving a root folder.
 * Everything that reads or writes the files of an allocation goes through `pinInside`.
 */
export { systemFailure } from "./failure.ts";
export { isWithin, makeNew, type Owner, PATH_ONLY, type Pinned, pinInside, readPinned } from "./pin.ts";
export { type FileAccess, writeInside } from "./write-inside.ts";
