import { randomUUID } from "node:crypto";
import { openSync, unlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { unescape } from "node:querystring";
import { Bucket } from "./bucket.ts";
import { expectedChecksum } from "./checksum.ts";
import { cloneInto } from "./git.ts";
import { get } from "./http.ts";
import type { Order } from "./protocol.ts";
import { type Chunks, chunksOf, limited, type Progress } from "./streams.ts";
import { Tree } from "./tree.ts";
import { decompressed, formatOf, isArchive, unpack } from "./unpack.ts";

/** The maximum number of files in a repository or in the folder of a bucket. */
const FOLDER_FILES_MAX = 1_000_000;
const FILE_MODE = 0o644;

/** Fetches an artifact and writes it to its destination. */
export async function install(order: Order, progress: Progress): Promise<void> {
  const { kind, url } = order.source;
  if (kind === "http") return installFile(order, () => get(new URL(url), order.headers, order), progress);
  if (kind === "git") return installFolder(order, (tree) => cloneInto(tree, order, progress));
  const bucket = new Bucket(order);
  if (await isOneObject(order, bucket)) return installFile(order, () => bucket.read(bucket.key), progress);
  return installFolder(order, async (tree) => {
    for await (const { key, path } of bucket.list())
      await tree.addFile(path, FILE_MODE, counted(await bucket.read(key), order, progress));
  });
}

async function isOneObject({ mode, source }: Order, bucket: Bucket): Promise<boolean> {
  if (mode === "file" || formatOf(bucket.key, source.options["archive"]) !== undefined) return true;
  return mode !== "dir" && (await bucket.isObject());
}

async function installFolder(order: Order, fill: (tree: Tree) => Promise<void>): Promise<void> {
  if (order.mode === "file") throw new Error('a repository is a folder, so it cannot have mode = "file"');
  if (order.source.options["checksum"]) throw new Error("a folder has no checksum; remove that option");
  using tree = treeOf(order, FOLDER_FILES_MAX);
  await fill(tree);
  if (tree.isEmpty) throw new Error("the source contains no files at this path");
}

async function installFile(order: Order, open: () => Promise<Chunks>, progress: Progress): Promise<void> {
  const { url, options, subfolder } = order.source;
  const name = basename(unescape(new URL(url).pathname));
  const format = formatOf(name, options["archive"]);
  const hasFolders = format !== undefined && isArchive(format);
  if (!hasFolders && (order.mode === "dir" || subfolder !== ""))
    throw new Error(
      'the source is a single file and not a folder; if it is an archive, set the option "archive" to its format',
    );
  const checksum = await expectedChecksum(order, name);
  const file = namelessFile(order.root);
  for await (const chunk of counted(await open(), order, progress)) {
    checksum?.update(chunk);
    writeFileSync(file, chunk);
  }
  checksum?.verify();
  using tree = treeOf(order, order.settings.unpackedFilesMax);
  const plainName = options["filename"] ?? (format === undefined ? name : basename(name, `.${format}`));
  if (hasFolders) await unpack(file, format, tree);
  else
    await tree.addFile(
      plainName || "index",
      FILE_MODE,
      format === undefined ? chunksOf(file) : decompressed(file, format),
    );
  if (tree.isEmpty) throw new Error(`the archive contains no files${subfolder && ` in "${subfolder}"`}`);
}

/**
 * Opens an unlinked file. No task can change it after its checksum is verified, and it disappears if the process is
 * killed.
 */
function namelessFile(folder: string): number {
  const path = join(folder, `.download-${randomUUID()}`);
  const file = openSync(path, "wx+", 0o600);
  unlinkSync(path);
  return file;
}

function counted(chunks: Chunks, { settings }: Order, progress: Progress): Chunks {
  return limited(chunks, progress, settings.downloadBytesMax, "artifact.http_max_size");
}

function treeOf({ root, destination, mode, owner, source, settings }: Order, filesMax: number): Tree {
  const rules = { owner, filesMax, bytesMax: settings.unpackedBytesMax, subfolder: source.subfolder };
  if (mode !== "file") return new Tree(root, destination, rules);
  return new Tree(root, dirname(destination), { ...rules, onlyFile: basename(destination) });
}
