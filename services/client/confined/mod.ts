/**
 * Resolves user-supplied paths and keeps them inside a root folder, even if a task changes that folder at the same
 * time. Everything that reads or writes the files of an allocation goes through `pinInside`.
 */
export { systemFailure } from "./failure.ts";
export { closeFile, PATH_ONLY, removeFile, replaceFile } from "./free-files.ts";
export {
  type Budget,
  isWithin,
  makeNew,
  type Owner,
  PATH_LENGTH_MAX,
  OTHERS_MAY_WRITE,
  type Pinned,
  pinInside,
  readPinned,
} from "./pin.ts";
export { type FileAccess, writeInside } from "./write-inside.ts";
