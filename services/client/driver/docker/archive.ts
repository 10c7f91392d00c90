/**
 * Loads images from archives of `docker save`. The daemon would apply every tag in an archive, and so replace the images of
 * other jobs. It therefore gets a copy in which the files are numbered and the manifest has one image without tags.
 */
import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { dirname, join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type Docker from "dockerode";
import tar from "tar-stream";
import { decompressed, tarEntries, textOf } from "#client/artifact";
import { readProgress } from "./pull.ts";

const MANIFEST = "manifest.json";
const MANIFEST_BYTES_MAX = 1024 * 1024;
const ENTRIES_MAX = 10_000;
const NAME_LENGTH_MAX = 512;
/** The compression formats that the daemons accept, by the first two bytes of a file. */
const COMPRESSIONS = new Map([
  ["1f8b", "gz"],
  ["425a", "bz2"],
  ["fd37", "xz"],
  ["28b5", "zst"],
]);

interface SavedImage {
  readonly Config: string;
  readonly Layers: readonly string[] | null;
  readonly RepoTags?: readonly string[] | null;
}

/** Returns the id of the loaded image, and throws if it cannot be loaded. */
export async function loadArchive(api: Docker, path: string, tag: string, abortSignal: AbortSignal): Promise<string> {
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const copy = tar.pack();
  const copying = copyUntagged(file, tag, copy);
  try {
    const loading = api.loadImage(Readable.from(copy), { abortSignal }).then(loadedId);
    return (await Promise.all([loading, copying]))[0];
  } finally {
    copy.destroy(new Error("the image is no longer being loaded"));
    await copying.catch(() => undefined);
    await file.close();
  }
}

async function loadedId(answer: NodeJS.ReadableStream): Promise<string> {
  let id: string | undefined;
  await readProgress(answer, ({ stream = "" }) => (id ??= /^Loaded image.*(sha256:[\da-f]{64})/.exec(stream)?.[1]));
  if (id === undefined) throw new Error("the daemon did not say which image it has loaded");
  return id;
}

async function copyUntagged(file: FileHandle, tag: string, copy: tar.Pack): Promise<void> {
  const [files, links] = [new Map<string, string>(), new Map<string, string>()];
  let [manifest, count] = ["[]", 0];
  for await (const entry of tarEntries(decompressed(file.fd, await compressionOf(file)))) {
    const { type, size } = entry.header;
    const [name, target] = [join(entry.header.name), entry.header.linkname ?? ""];
    if (++count > ENTRIES_MAX || name.length + target.length > NAME_LENGTH_MAX)
      throw new Error(`the archive has more than ${ENTRIES_MAX} entries, or a name that is too long`);
    // A layer that occurs twice is saved as a link.
    if (type === "symlink") links.set(name, join(dirname(name), target));
    if (type !== "file") entry.resume();
    else if (name === MANIFEST) manifest = await textOf(entry, MANIFEST_BYTES_MAX, MANIFEST);
    else {
      files.set(name, String(count));
      await pipeline(entry, copy.entry({ name: String(count), size }));
    }
  }
  const renamed = (name: string): string => {
    const found = files.get(links.get(join(name)) ?? join(name));
    if (found === undefined) throw new Error(`the archive lacks the file ${name}; create it again with docker save`);
    return found;
  };
  const { Config, Layers } = chooseImage(JSON.parse(manifest) as SavedImage[], tag);
  copy.entry({ name: MANIFEST }, JSON.stringify([{ Config: renamed(Config), Layers: Layers?.map(renamed) }]));
  copy.finalize();
}

async function compressionOf(file: FileHandle): Promise<string> {
  const { buffer } = await file.read(Buffer.alloc(2), 0, 2, 0);
  return COMPRESSIONS.get(buffer.toString("hex")) ?? "tar";
}

function chooseImage(images: readonly SavedImage[], tag: string): SavedImage {
  const isWanted = ({ RepoTags }: SavedImage) => RepoTags?.some((each) => shortened(each) === shortened(tag));
  const image = images.length === 1 ? images[0] : images.find(isWanted);
  if (image === undefined) throw new Error(`the archive has no image ${tag}; create it with docker save ${tag}`);
  return image;
}

/** Removes the default registry from a tag, because Podman includes it in saved names and Docker does not. */
function shortened(tag: string): string {
  return tag.replace(/^(?:docker\.io\/|localhost\/)?(?:library\/)?/, "");
}
