import { lstatSync } from "node:fs";
import { opendir } from "node:fs/promises";
import { join } from "node:path";
import { Semaphore, slicesOf } from "#core/base";
import type { AllocFileInfo } from "#core/model";
import { fileInfo } from "./info.ts";
import { ownTurn } from "./own-turn.ts";

const ENTRIES_MAX = 100_000;
/** The number of entries that are described in one turn of the event loop. A folder with more counts as large. */
const ENTRIES_PER_TURN = 250;

/** Large folders are listed one after the other, because each list may take tens of megabytes. */
const largeFolders = new Semaphore(1);

/**
 * Describes the entries of a folder, ordered by name. Each `owner` gets an equal share of the time for large folders.
 * Errors of the file system are thrown, and so is the reason of `signal`.
 */
export async function listFolder(folder: string, owner: string, signal?: AbortSignal): Promise<AllocFileInfo[]> {
  const names = await namesIn(folder, ENTRIES_PER_TURN + 1);
  if (names.length <= ENTRIES_PER_TURN) return infosOf(folder, names, owner, signal);
  await new Promise<void>((resolve) => largeFolders.acquire(resolve, owner));
  try {
    signal?.throwIfAborted();
    return await infosOf(folder, await namesIn(folder, ENTRIES_MAX), owner, signal);
  } finally {
    largeFolders.release();
  }
}

async function namesIn(folder: string, countMax: number): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of await opendir(folder, { bufferSize: ENTRIES_PER_TURN }))
    if (names.push(name) === countMax) break;
  return names.sort();
}

async function infosOf(
  folder: string,
  names: readonly string[],
  owner: string,
  signal?: AbortSignal,
): Promise<AllocFileInfo[]> {
  const infos: AllocFileInfo[] = [];
  for (const slice of slicesOf(names, ENTRIES_PER_TURN)) {
    await ownTurn(owner);
    signal?.throwIfAborted();
    infos.push(...slice.flatMap((name) => infoOf(folder, name) ?? []));
  }
  return infos;
}

function infoOf(folder: string, name: string): AllocFileInfo | undefined {
  try {
    return fileInfo(name, lstatSync(join(folder, name)));
  } catch {
    return undefined;
  }
}
