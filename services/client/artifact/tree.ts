import {
  closeSync,
  createReadStream,
  fchmodSync,
  fchownSync,
  fstatSync,
  openSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { orThrow } from "#core/base";
import { type Owner, type Pinned, pinInside, systemFailure } from "#client/confined";
import { type Chunks, limited, overLimit } from "./streams.ts";

interface TreeRules {
  readonly owner: Owner | undefined;
  readonly filesMax: number;
  readonly bytesMax: number;
  /**
   * Only entries below this path are written, and the path is stripped from their names. `*` stands for any one name.
   */
  readonly subfolder: string;
  /** If this is set, there must be a single file, which gets this name. */
  readonly onlyFile?: string;
}

/** The mask for the mode of files. It drops setuid, setgid and sticky bits, and lets only the owner write. */
const PERMISSIONS = 0o755;
const DEPTH_MAX = 64;

/** The folder that receives an artifact. Neither the names and links in the artifact nor a running task can redirect a write. */
export class Tree implements Disposable {
  readonly #top: Pinned;
  readonly #rules: TreeRules;
  readonly #written = { bytes: 0 };
  /** The inodes of the written files. Hard links may point only to these, because other files may be secrets. */
  readonly #own = new Set<number>();
  #entries = 0;
  #isEmpty = true;

  constructor(root: string, destination: string, rules: TreeRules) {
    this.#rules = rules;
    this.#top = orThrow(pinInside(root, destination, { createsFolders: true, owner: rules.owner }));
  }

  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  addFolder(name: string): void {
    const path = this.#admit(name);
    if (path !== undefined && this.#rules.onlyFile === undefined) this.#folder(path)[Symbol.dispose]();
  }

  /** Writes a file. All of `content` is consumed, even if the file is skipped because it is outside `subfolder`. */
  async addFile(name: string, mode: number, content: Chunks): Promise<void> {
    const { onlyFile, owner, bytesMax } = this.#rules;
    const path = this.#admit(name);
    const chunks = limited(content, this.#written, bytesMax, "artifact.decompression_size_limit");
    if (path === undefined) return discard(chunks);
    if (onlyFile !== undefined && !this.#isEmpty) throw notOneFile();
    const file = this.#replace(onlyFile ?? path, (place) => openSync(place, "wx", 0o600));
    try {
      for await (const chunk of chunks) writeFileSync(file, chunk);
      if (owner) fchownSync(file, owner.uid, owner.gid);
      fchmodSync(file, mode & PERMISSIONS);
      this.#own.add(fstatSync(file).ino);
    } finally {
      closeSync(file);
    }
  }

  addSymbolicLink(name: string, target: string): void {
    const path = this.#admit(name);
    if (path === undefined) return;
    if (this.#rules.onlyFile !== undefined) throw notOneFile();
    if (!staysInside(path, target)) throw new Error(`the link "${name}" leads out of the artifact, to "${target}"`);
    this.#replace(path, (place) => symlinkSync(target, place));
  }

  /**
   * Adds a hard link as a copy of its target. For a real link, the kernel would look up the target by name, and a task
   * could put another file under that name.
   */
  async addHardLink(name: string, target: string): Promise<void> {
    if (this.#pathOf(name) === undefined) return void this.#admit(name);
    using original = orThrow(pinInside(this.#top.path, this.#pathOf(target) ?? "."));
    if (!original.stats.isFile() || !this.#own.has(original.stats.ino))
      throw new Error(`the link "${name}" does not lead to a file of the artifact`);
    await this.addFile(name, original.stats.mode, contentOf(original));
  }

  [Symbol.dispose](): void {
    this.#top[Symbol.dispose]();
  }

  #admit(name: string): string | undefined {
    const { filesMax } = this.#rules;
    if (++this.#entries > filesMax && filesMax > 0)
      throw overLimit(`${filesMax} files`, "artifact.decompression_file_count_limit");
    return this.#pathOf(name);
  }

  /** Returns the path of an entry in the destination, or undefined if the entry is not wanted. */
  #pathOf(name: string): string | undefined {
    const names = namesOf(name);
    if (name.startsWith("/") || names.includes("..")) throw new Error(`the entry "${name}" leads out of the artifact`);
    if (names.length > DEPTH_MAX) throw new Error(`an entry is more than ${DEPTH_MAX} folders deep`);
    const wanted = namesOf(this.#rules.subfolder);
    const isWanted = names.length > wanted.length && wanted.every((each, at) => each === "*" || each === names[at]);
    return isWanted ? names.slice(wanted.length).join("/") : undefined;
  }

  #folder(path: string): Pinned {
    return orThrow(pinInside(this.#top.path, path, { createsFolders: true, owner: this.#rules.owner }));
  }

  /**
   * Removes the entry at `path` and calls `create`. `create` must fail if the name exists again, because it could
   * otherwise follow a link that a task has just put there.
   */
  #replace<T>(path: string, create: (place: string) => T): T {
    using folder = this.#folder(dirname(path));
    const place = join(folder.path, basename(path));
    this.#isEmpty = false;
    try {
      removeIfPresent(place);
      return create(place);
    } catch (cause) {
      return orThrow(systemFailure("write", path, cause));
    }
  }
}

/**
 * Says whether a symbolic link stays inside the artifact. `..` is allowed only at the start of the target: in `a/..`,
 * `a` may itself be a link, so the path could lead anywhere.
 */
function staysInside(path: string, target: string): boolean {
  const names = namesOf(target);
  const upwards = names.slice(0, names.lastIndexOf("..") + 1);
  return !target.startsWith("/") && upwards.every((name) => name === "..") && upwards.length < namesOf(path).length;
}

function namesOf(path: string): string[] {
  return path.split("/").filter((name) => name !== "" && name !== ".");
}

function removeIfPresent(path: string): void {
  try {
    unlinkSync(path);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== "ENOENT") throw cause;
  }
}

async function discard(chunks: Chunks): Promise<void> {
  for await (const _ of chunks);
}

function notOneFile(): Error {
  return new Error('with mode = "file", the archive must contain exactly one file');
}

/** Yields the content of a file, which is opened only when the first chunk is requested. */
export async function* contentOf(file: Pinned): Chunks {
  yield* createReadStream(file.path);
}
