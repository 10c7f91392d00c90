import { createHash } from "node:crypto";
import { closeSync, createReadStream, fstatSync, mkdirSync, openSync, readdirSync, readSync, rmSync } from "node:fs";
import { type FileHandle, open, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { type Clock, err, failure, FailureError, failureOf, ok, type Result, storageHint } from "#core/base";
import { readFully, snapshotName, type SnapshotPosition, snapshotPositionOf } from "#core/log";

const KEPT = 2;
const ROOM_HINT = "make room on the disk of data_dir";
const TEMPORARY = ".tmp";
/** The maximum time for which pieces are produced and hashed without yielding to the event loop. */
const SLICE_MS = 2;
const WRITE_BYTES_MAX = 1024 * 1024;
/**
 * The number of bytes after which the file is synced. Syncing everything at the end would block the disk for a long
 * time, and the log needs the same disk.
 */
const SYNC_BYTES = 16 * 1024 * 1024;
const INCOMING = `incoming${TEMPORARY}`;
const READ_BYTES = 1024 * 1024;
const HASH_BYTES = 32;

/** A snapshot file on disk. */
export interface SnapshotFile {
  readonly file: string;
  readonly bytes: number;
  /** The SHA-256 of the content in hexadecimal form. */
  readonly hash: string;
}

/** The name of a snapshot file, and the last entry that it contains. */
export interface SnapshotName extends SnapshotPosition {
  readonly file: string;
}

/**
 * A snapshot that can be read. If the content does not match the hash, reading the end of `pieces` fails with
 * `corrupt`.
 */
export interface SnapshotContent extends SnapshotFile {
  readonly pieces: Iterable<Uint8Array>;
}

/** A folder of snapshot files. Each file consists of the content and its SHA-256. */
export class SnapshotFolder {
  readonly #folder: string;
  readonly #clock: Clock;
  readonly #verifying = new Map<string, Promise<boolean>>();

  /** Creates the folder if necessary, and removes the remains of interrupted writes. */
  constructor(folder: string, clock: Clock) {
    this.#folder = folder;
    this.#clock = clock;
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    for (const file of readdirSync(folder)) if (file.endsWith(TEMPORARY)) rmSync(join(folder, file));
  }

  /** Lists the snapshots, newest first. */
  list(): SnapshotName[] {
    const names = readdirSync(this.#folder).flatMap((file): SnapshotName[] => {
      const position = snapshotPositionOf(file);
      return position === undefined ? [] : [{ ...position, file }];
    });
    return names.toSorted((left, right) => right.index - left.index);
  }

  /** Reads a snapshot. This blocks the thread, so use it only while a server has no usable state. */
  read({ file }: SnapshotName): Result<SnapshotContent> {
    const path = join(this.#folder, file);
    try {
      const { bytes, hash } = withFile(path, (descriptor) => {
        const { size } = fstatSync(descriptor);
        const end = readAt(descriptor, Math.max(0, size - HASH_BYTES), HASH_BYTES);
        return { bytes: size, hash: Buffer.from(end).toString("hex") };
      });
      return ok({ file, bytes, hash, pieces: verifiedPieces(path, bytes - HASH_BYTES, hash) });
    } catch (error) {
      return err("io", `snapshot ${path}: ${failureOf(error).message}`);
    }
  }

  /**
   * Writes a snapshot over many turns of the event loop, and then removes all but the newest two. When the promise
   * resolves, the snapshot is durable. The caller must not change a piece after handing it over.
   */
  async write(
    position: SnapshotPosition,
    pieces: Iterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<Result<SnapshotFile>> {
    const file = snapshotName(position);
    const temporary = join(this.#folder, `${file}${TEMPORARY}`);
    try {
      const written = await this.#writeDurably(temporary, pieces, signal);
      await this.#publish(temporary, file);
      return ok({ file, ...written });
    } catch (error) {
      await rm(temporary, { force: true });
      if (signal.aborted) return err("cancelled", `snapshot ${temporary}: the server is shutting down`);
      if (!(error instanceof Error && "syscall" in error)) throw error;
      return err("io", `snapshot ${temporary}: ${error.message}`, {
        hint: `${storageHint(error.message, ROOM_HINT)}; the log grows until a snapshot succeeds`,
      });
    }
  }

  /**
   * Reads a part of a snapshot for another server. Returns undefined if the file is gone or too short. The last part is
   * returned only if the whole file is intact, because the receiver would refuse a damaged one and ask for it again.
   */
  async readChunk(file: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    try {
      const path = join(this.#folder, file);
      const [data, { size }] = await Promise.all([readPart(path, offset, length), stat(path)]);
      return offset + length < size || (await this.#isIntact(path, size)) ? data : undefined;
    } catch {
      return undefined;
    }
  }

  /**
   * Stores the next part of a snapshot from another server. After the last part, the file is verified and becomes one of
   * the snapshots in a single step.
   */
  async receiveChunk(
    snapshot: SnapshotPosition & Pick<SnapshotFile, "bytes" | "hash">,
    offset: number,
    data: Uint8Array,
  ): Promise<Result<void>> {
    const path = join(this.#folder, INCOMING);
    const end = offset + data.length;
    try {
      await withHandle(path, offset === 0 ? "w" : "a", async (handle) => {
        await handle.appendFile(data);
        if (end >= snapshot.bytes || end % SYNC_BYTES < data.length) await handle.sync();
      });
      if (end < snapshot.bytes) return ok(undefined);
      if ((await verifiedHash(path, snapshot.bytes)) !== snapshot.hash)
        return err("corrupt", `the leader's snapshot ${snapshotName(snapshot)} does not match its checksum`, {
          hint: "check the leader's disk, and let another server lead with `drover operator raft transfer-leadership`",
        });
      return ok(await this.#publish(path, snapshotName(snapshot)));
    } catch (error) {
      return err("io", `snapshot ${path}: ${failureOf(error).message}`, {
        hint: storageHint(failureOf(error).message, ROOM_HINT),
      });
    }
  }

  /**
   * Verifies a file. Concurrent calls share one pass over it, because Raft repeats its request while a slow
   * verification is still running.
   */
  #isIntact(path: string, bytes: number): Promise<boolean> {
    const running = this.#verifying.get(path);
    if (running) return running;
    const verifying = verifiedHash(path, bytes)
      .then((hash) => hash !== undefined)
      .finally(() => this.#verifying.delete(path));
    this.#verifying.set(path, verifying);
    return verifying;
  }

  async #publish(temporary: string, file: string): Promise<void> {
    await rename(temporary, join(this.#folder, file));
    await withHandle(this.#folder, "r", (folder) => folder.sync());
    for (const old of this.list().slice(KEPT)) await rm(join(this.#folder, old.file), { force: true });
  }

  #writeDurably(
    path: string,
    pieces: Iterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<Pick<SnapshotFile, "bytes" | "hash">> {
    return withHandle(path, "w", async (handle) => {
      const digest = createHash("sha256");
      let bytes = 0;
      let syncedBytes = 0;
      for (const slice of this.#slices(pieces, (piece) => digest.update(piece))) {
        await handle.appendFile(slice);
        bytes += slice.length;
        if (bytes - syncedBytes >= SYNC_BYTES) {
          await handle.datasync();
          syncedBytes = bytes;
        }
        signal.throwIfAborted();
      }
      const hash = digest.digest();
      await handle.appendFile(hash);
      await handle.sync();
      return { bytes: bytes + HASH_BYTES, hash: hash.toString("hex") };
    });
  }

  /** Joins as many pieces as can be produced in one turn of the event loop. */
  *#slices(pieces: Iterable<Uint8Array>, visit: (piece: Uint8Array) => void): Generator<Uint8Array> {
    let slice: Uint8Array[] = [];
    let bytes = 0;
    let beganMs = this.#clock.monotonicMs();
    for (const piece of pieces) {
      visit(piece);
      slice.push(piece);
      bytes += piece.length;
      if (bytes < WRITE_BYTES_MAX && this.#clock.monotonicMs() - beganMs < SLICE_MS) continue;
      yield Buffer.concat(slice);
      slice = [];
      bytes = 0;
      beganMs = this.#clock.monotonicMs();
    }
    if (slice.length > 0) yield Buffer.concat(slice);
  }
}

async function withHandle<T>(path: string, flags: string, use: (handle: FileHandle) => Promise<T>): Promise<T> {
  const handle = await open(path, flags, 0o600);
  try {
    return await use(handle);
  } finally {
    await handle.close();
  }
}

async function readPart(path: string, offset: number, length: number): Promise<Uint8Array | undefined> {
  const read = await withHandle(path, "r", (handle) => handle.read(new Uint8Array(length), 0, length, offset));
  return read.bytesRead === length ? read.buffer : undefined;
}

/** Returns the hash at the end of a file, or undefined if the content does not match it. */
async function verifiedHash(path: string, bytes: number): Promise<string | undefined> {
  const digest = createHash("sha256");
  const length = bytes - HASH_BYTES;
  for await (const piece of createReadStream(path, { end: length - 1 })) digest.update(piece);
  const hash = digest.digest();
  const stored = await readPart(path, length, HASH_BYTES);
  return stored && hash.equals(stored) ? hash.toString("hex") : undefined;
}

function withFile<T>(path: string, use: (descriptor: number) => T): T {
  const descriptor = openSync(path, "r");
  try {
    return use(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

function readAt(descriptor: number, offset: number, length: number): Uint8Array {
  const read = (target: Uint8Array, at: number): number => readSync(descriptor, target, 0, target.length, offset + at);
  return readFully(length, read, new Uint8Array(length));
}

function* verifiedPieces(path: string, length: number, hash: string): Generator<Uint8Array> {
  const descriptor = openSync(path, "r");
  try {
    const digest = createHash("sha256");
    for (let offset = 0; offset < length; offset += READ_BYTES) {
      const piece = readAt(descriptor, offset, Math.min(READ_BYTES, length - offset));
      digest.update(piece);
      yield piece;
    }
    if (digest.digest("hex") !== hash)
      throw new FailureError(failure("corrupt", `${path} is damaged: its checksum does not match`));
  } finally {
    closeSync(descriptor);
  }
}
