import { constants, fstatSync, lstatSync, readlinkSync } from "node:fs";
import { open, opendir } from "node:fs/promises";
import { join } from "node:path";
import { orThrow } from "#core/base";
import type { AnswerFrame } from "#core/rpc";
import { type Pinned, pinInside, readPinned } from "#client/confined";
import { DEPTH_MAX, entry, SMALL_BYTES, tooLarge, treesOf } from "./entries.ts";

const FRAME_BYTES = 128 * 1024;

type Frames = AsyncGenerator<AnswerFrame>;
/** The inode numbers of the hard-linked files that have already been sent. */
type Sent = Set<string>;

/** Reads the data of an allocation. It never follows a link, even if a leftover process swaps files in the meantime. */
export async function* readDisk(root: string, tasks: readonly string[]): Frames {
  const sent: Sent = new Set();
  for (const tree of treesOf(tasks)) {
    const stats = lstatSync(join(root, tree), { throwIfNoEntry: false });
    if (stats === undefined) continue;
    if (!stats.isDirectory()) {
      yield entry("skipped", tree);
      continue;
    }
    using folder = orThrow(pinInside(root, tree));
    yield entry("tree", tree, folder.stats);
    yield* readFolder(folder, sent, 1);
  }
  yield entry("end");
}

async function* readFolder(folder: Pinned, sent: Sent, depth: number): Frames {
  if (depth > DEPTH_MAX) throw tooLarge(`${DEPTH_MAX} levels of folders`);
  for await (const { name } of await opendir(folder.path)) yield* readEntry(folder, name, sent, depth);
  yield entry("leave");
}

async function* readEntry(folder: Pinned, name: string, sent: Sent, depth: number): Frames {
  const path = join(folder.path, name);
  const stats = lstatSync(path, { throwIfNoEntry: false });
  // The lookup fails for a name that is not valid UTF-8, because decoding it to a string has changed it.
  if (stats === undefined) return yield entry("skipped", name);
  if (stats.isSymbolicLink()) return yield entry("symlink", name, stats, readlinkSync(path));
  using found = orThrow(pinInside(folder.path, name));
  if (found.stats.isFile()) return yield* readFile(found, name, sent);
  if (!found.stats.isDirectory() || found.stats.dev !== folder.stats.dev) return yield entry("skipped", name);
  yield entry("folder", name, found.stats);
  yield* readFolder(found, sent, depth + 1);
}

async function* readFile(found: Pinned, name: string, sent: Sent): Frames {
  const { path, stats, descriptor } = found;
  // The inode number is read as a bigint, because a JavaScript number may not hold it exactly.
  const key = stats.nlink > 1 ? String(fstatSync(descriptor, { bigint: true }).ino) : "";
  if (sent.has(key)) return yield entry("hardlink", name, stats, key);
  if (key !== "") sent.add(key);
  yield entry("file", name, stats, key);
  if (stats.size <= SMALL_BYTES) return yield { file: "", offset: 0, data: readPinned(found) };
  await using file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  for (let offset = 0; offset < stats.size; ) {
    const { buffer, bytesRead } = await file.read({
      buffer: Buffer.allocUnsafe(Math.min(FRAME_BYTES, stats.size - offset)),
    });
    if (bytesRead === 0) return;
    yield { file: "", offset, data: buffer.subarray(0, bytesRead) };
    offset += bytesRead;
  }
}
