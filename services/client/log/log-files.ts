import { type Dir, opendirSync } from "node:fs";

/**
 * The maximum number of names that are read from a log folder. Tasks can create any number of files there, and reading
 * all of them would block the agent.
 */
const FILES_MAX = 10_000;
/** The number of names that are read from the system at a time. */
const NAMES_AT_ONCE = 1000;

export function logFileName(prefix: string, index: number): string {
  return `${prefix}.${index}`;
}

/** Returns the numbers of a log's files in order. There are none if the folder does not exist. */
export function logIndexes(directory: string, prefix: string): number[] {
  return fileNames(directory)
    .filter((name) => name.startsWith(`${prefix}.`))
    .map((name) => name.slice(prefix.length + 1))
    .filter((suffix) => /^(0|[1-9]\d{0,14})$/.test(suffix))
    .map(Number)
    .sort((left, right) => left - right);
}

function fileNames(directory: string): string[] {
  let folder: Dir;
  try {
    folder = opendirSync(directory, { bufferSize: NAMES_AT_ONCE });
  } catch {
    return [];
  }
  try {
    const names: string[] = [];
    for (let file = folder.readSync(); file !== null && names.length < FILES_MAX; file = folder.readSync())
      names.push(file.name);
    return names;
  } finally {
    folder.closeSync();
  }
}
