import { open, readFile } from "node:fs/promises";
import { join } from "node:path";

/** Makes a file, or the names in a folder, survive a power failure. Returns the error if that fails. */
export async function syncInBackground(path: string): Promise<NodeJS.ErrnoException | undefined> {
  try {
    await using file = await open(path, "r");
    await file.sync();
    return undefined;
  } catch (error) {
    return error as NodeJS.ErrnoException;
  }
}

/**
 * Returns the files that the next agent needs to make sense of a run. Some may not exist. The agent cannot name them when
 * it starts the run, because the job of an allocation can change later.
 */
export async function allocationFilesOf(stateDirectory: string, runId: string): Promise<string[]> {
  const allocId = /^(.+)-[\da-f]{8}-\d+$/.exec(runId)?.[1];
  if (allocId === undefined) return [];
  const allocation = `allocs/${allocId}.alloc.json`;
  const content = await readFile(join(stateDirectory, allocation), "utf8").catch(() => "");
  const jobKey = /^\{"jobKey":"(\w+)"/m.exec(content)?.[1];
  const job = jobKey === undefined ? [] : [`jobs/${jobKey}.job.json`];
  const names = [...job, allocation, `allocs/${allocId}.progress.json`, `hooks/${allocId}.json`];
  return names.map((name) => join(stateDirectory, name));
}
