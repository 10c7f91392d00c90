import { constants } from "node:fs";
import { pipeline, Readable } from "node:stream";
import { promisify } from "node:util";
import { crc32, createGunzip } from "node:zlib";
import type { Entry as TarEntry } from "tar-stream";
import type { Entry as ZipEntry, Options, ZipFile } from "yauzl";
import { outputOf } from "./programs.ts";
import { type Chunks, chunksOf, textOf } from "./streams.ts";
import type { Tree } from "./tree.ts";

/** Maps file extensions to compression formats. `tar.gz` must come before `gz`, and so on. */
const formats: ReadonlyMap<string, string> = new Map(
  Object.entries({
    "tar.gz": "gz",
    "tar.bz2": "bz2",
    "tar.xz": "xz",
    "tar.zst": "zst",
    tgz: "gz",
    tbz2: "bz2",
    txz: "xz",
    tzst: "zst",
    tar: "",
    zip: "",
    gz: "gz",
    bz2: "bz2",
    xz: "xz",
    zst: "zst",
  }),
);
/** The external programs for compression formats that Node cannot read. */
const programs: ReadonlyMap<string, readonly string[]> = new Map([
  ["bz2", ["bzip2", "-dc"]],
  // Newer versions of xz start a thread for each core, and the stacks would count against the limit on memory.
  ["xz", ["xz", "-dc", "--threads=1", "--memlimit=256MiB"]],
  ["zst", ["zstd", "-dc"]],
]);
/**
 * The maximum number of header bytes between two entries of a tar archive. The limit is needed because long names and
 * attributes are kept in memory.
 */
const HEADER_BYTES_MAX = 4 * 1024 * 1024;
const LINK_BYTES_MAX = 4096;
const FILE_MODE = 0o644;

/** Returns the format that the option `archive` or the name of a file states, or undefined for a plain file. */
export function formatOf(name: string, option = ""): string | undefined {
  if (["false", "0"].includes(option)) return undefined;
  if (["", "true", "1"].includes(option)) return [...formats.keys()].find((ending) => name.endsWith(`.${ending}`));
  if (formats.has(option)) return option;
  throw new Error(`the option "archive" must be false or one of ${[...formats.keys()].join(", ")}`);
}

/** Whether the format can contain several files, and is not only a compression. */
export function isArchive(format: string): boolean {
  return formats.get(format) !== format;
}

export async function* decompressed(file: number, format: string): Chunks {
  const compression = formats.get(format) ?? "";
  const command = programs.get(compression);
  if (command) yield* outputOf(command, { input: chunksOf(file) });
  else if (compression === "gz") yield* pipeline(chunksOf(file), createGunzip(), () => undefined);
  else yield* chunksOf(file);
}

/** Unpacks an open file. The libraries only list the entries, and the tree decides what is written where. */
export function unpack(file: number, format: string, tree: Tree): Promise<void> {
  return format === "zip" ? unpackZip(file, tree) : unpackTar(decompressed(file, format), tree);
}

async function unpackTar(chunks: Chunks, tree: Tree): Promise<void> {
  for await (const entry of tarEntries(chunks)) await addTarEntry(entry, tree);
}

/** Lists a tar archive that may be hostile. The caller must read each entry to its end. */
export async function* tarEntries(chunks: Chunks): AsyncGenerator<TarEntry> {
  const entries = (await import("tar-stream")).default.extract({ allowUnknownFormat: true });
  const input = Readable.from(chunks, { objectMode: false });
  let allowedBytes = HEADER_BYTES_MAX;
  input.on("error", (error) => entries.destroy(error)).pipe(entries);
  input.on("data", (chunk: Buffer) => {
    allowedBytes -= chunk.length;
    if (allowedBytes < 0) input.destroy(new Error("the archive has a header that is too long"));
  });
  try {
    for await (const entry of entries) {
      const { size = 0, type } = entry.header;
      if (!Number.isSafeInteger(size) || size < 0 || (size > 0 && !type?.endsWith("file")))
        throw new Error(`the entry "${entry.header.name}" has a wrong size`);
      allowedBytes = size + HEADER_BYTES_MAX;
      yield entry;
    }
  } finally {
    input.destroy();
  }
}

async function addTarEntry(entry: TarEntry, tree: Tree): Promise<void> {
  const { name, type, mode = FILE_MODE, linkname } = entry.header;
  if (type === "file" || type === "contiguous-file") return tree.addFile(name, mode, entry);
  if (type === "directory") tree.addFolder(name);
  else if (type === "symlink") tree.addSymbolicLink(name, linkname ?? "");
  else if (type === "link") await tree.addHardLink(name, linkname ?? "");
  else throw new Error(`the entry "${name}" is not a regular file, a folder or a link`);
  entry.resume();
}

async function unpackZip(file: number, tree: Tree): Promise<void> {
  const { fromFd } = (await import("yauzl")).default;
  const zip = await promisify<number, Options, ZipFile>(fromFd)(file, { lazyEntries: true, autoClose: false });
  await new Promise((resolve, reject) => {
    zip.on("error", reject).on("end", resolve);
    zip.on(
      "entry",
      (entry: ZipEntry) =>
        void addZipEntry(zip, entry, tree)
          .then(() => zip.readEntry())
          .catch(reject),
    );
    zip.readEntry();
  });
}

async function addZipEntry(zip: ZipFile, entry: ZipEntry, tree: Tree): Promise<void> {
  const { fileName: name } = entry;
  if (name.endsWith("/")) return tree.addFolder(name);
  const mode = entry.externalFileAttributes >>> 16;
  const content = zipContent(zip, entry);
  if ((mode & constants.S_IFMT) !== constants.S_IFLNK) return tree.addFile(name, mode & 0o777 || FILE_MODE, content);
  tree.addSymbolicLink(name, await textOf(content, LINK_BYTES_MAX, `the link "${name}"`));
}

async function* zipContent(zip: ZipFile, entry: ZipEntry): Chunks {
  const chunks = await new Promise<Chunks>((resolve, reject) =>
    zip.openReadStream(entry, (error, stream) => (error ? reject(error) : resolve(stream))),
  );
  let sum = 0;
  for await (const chunk of chunks) {
    sum = crc32(chunk, sum);
    yield chunk;
  }
  if (sum !== entry.crc32) throw new Error(`the entry "${entry.fileName}" is damaged`);
}
