import { err, FailureError, failureOf, type Logger, ok, type Result } from "#core/base";
import { restore } from "#core/fsm";
import { type Configuration, decodeConfiguration, encodeConfiguration, type SnapshotDescription } from "#core/raft";
import { Store } from "#core/store";
import { ByteReader, ByteWriter } from "#core/wire";
import type { SnapshotContent, SnapshotFolder, SnapshotName } from "#server/snapshot";

/** The data that Raft needs from a snapshot, in addition to the state in it. */
export interface SnapshotHead {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
}

/** The content of a snapshot file: the head with its length, followed by the state. */
export function* snapshotPieces(head: SnapshotHead, state: Iterable<Uint8Array>): Generator<Uint8Array> {
  const writer = new ByteWriter();
  writer.nested((inner) => {
    inner.uint(head.index);
    inner.uint(head.term);
    inner.bytes(encodeConfiguration(head.configuration));
  });
  yield writer.finish();
  yield* state;
}

/**
 * Restores the state from the newest snapshot that can be read. Without one, the state is empty. Throws a failure if a
 * newer version of Drover has written the snapshot.
 */
export function restoreNewest(
  folder: Pick<SnapshotFolder, "list" | "read">,
  logger: Logger,
): { readonly store: Store; readonly snapshot: SnapshotDescription | undefined } {
  for (const name of folder.list()) {
    const restored = restoreFile(folder, name);
    if (restored.ok) return restored.value;
    const { code, message: reason } = restored.failure;
    if (code === "not_built")
      throw new FailureError({ code, message: `${name.file}: ${reason}`, hint: "start a newer version of Drover" });
    logger.log("error", "a snapshot cannot be read; an older one is tried", { file: name.file, reason });
  }
  return { store: new Store(), snapshot: undefined };
}

export function restoreFile(folder: Pick<SnapshotFolder, "read">, name: SnapshotName): ReturnType<typeof restoreFrom> {
  const content = folder.read(name);
  return content.ok ? restoreFrom(content.value) : content;
}

function restoreFrom({
  file: id,
  bytes,
  hash,
  pieces,
}: SnapshotContent): Result<{ readonly store: Store; readonly snapshot: SnapshotDescription }> {
  const iterator = pieces[Symbol.iterator]();
  try {
    const first = iterator.next();
    const reader = new ByteReader(first.done ? new Uint8Array(0) : first.value);
    const head = readHead(reader.part());
    if (head === undefined) return err("corrupt", "its configuration cannot be decoded");
    const store = restore(following(reader.rest(), iterator));
    // Reading past the last piece verifies the checksum of the file.
    if (store.ok && !iterator.next().done) return err("corrupt", "bytes follow the state");
    return store.ok ? ok({ store: store.value, snapshot: { id, bytes, hash, ...head } }) : store;
  } catch (error) {
    if (error instanceof FailureError) return { ok: false, failure: failureOf(error) };
    throw error;
  } finally {
    iterator.return?.();
  }
}

function readHead(reader: ByteReader): SnapshotHead | undefined {
  const [index, term] = [reader.uint(), reader.uint()];
  const configuration = decodeConfiguration(reader.bytes());
  return configuration && { index, term, configuration };
}

function* following(first: Uint8Array, others: Iterator<Uint8Array>): Generator<Uint8Array> {
  yield first;
  for (let next = others.next(); !next.done; next = others.next()) yield next.value;
}
