import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { createGunzip, createGzip } from "node:zlib";
import type { Extract } from "tar-stream";
import { bodyBytesMax } from "#core/api";
import { err, failure, FailureError, failureOf, ok, orThrow, type Result } from "#core/base";
import { SnapshotReader } from "#core/fsm";
import type { Store } from "#core/store";
import type { Pieces, ScratchFile } from "./scratch-file.ts";

export const ARCHIVE_VERSION = 1;
/** The maximum size of the state in a snapshot. Each server holds the state in memory during a restore. */
export const STATE_BYTES_MAX = bodyBytesMax("operator.restore");
/** The maximum size of meta.json and of SHA256SUMS. */
const TEXT_BYTES_MAX = 64 * 1024;
const FASTEST_LEVEL = 1;
const [META, STATE, SUMS] = ["meta.json", "state.bin", "SHA256SUMS"];
const OTHER_FILE_HINT = "use an intact file from `drover operator snapshot save`; Nomad's snapshots cannot be read";

/** The content of meta.json. */
export interface ArchiveMeta {
  readonly Version: number;
  readonly ID: string;
  readonly Index: number;
  readonly Term: number;
  readonly Size: number;
  readonly Region: string;
  readonly Created: string;
}

export interface ArchiveContent {
  readonly meta: ArchiveMeta;
  readonly store: Store;
  /** The size of each kind of row in the snapshot. */
  readonly sections: SnapshotReader["sections"];
}

/**
 * Writes a compressed tar file with a description, the state, and checksums that `sha256sum -c` can verify. Throws a
 * failure if the result would be too large for a restore.
 */
export async function writeArchive(meta: ArchiveMeta, state: ScratchFile, target: ScratchFile): Promise<void> {
  checkRestorable(meta.Size);
  const archive = (await import("tar-stream")).pack();
  const description = `${JSON.stringify(meta)}\n`;
  const fill = async (): Promise<void> => {
    archive.entry({ name: META, mode: 0o600 }, description);
    await pipeline(Readable.from(state.read()), archive.entry({ name: STATE, mode: 0o600, size: state.bytes }));
    archive.entry({ name: SUMS, mode: 0o600 }, checksums(description, state.sha256("hex")));
    archive.finalize();
  };
  const gzip = createGzip({ level: FASTEST_LEVEL });
  // The target is not part of the pipeline, which would report an error of the disk only as an abort.
  await Promise.all([
    fill(),
    pipeline(archive, gzip),
    target.append(gzip.iterator({ destroyOnReturn: false })),
  ]).finally(() => gzip.destroy());
  checkRestorable(target.bytes);
}

function checkRestorable(bytes: number): void {
  if (bytes <= STATE_BYTES_MAX) return;
  const message = `the snapshot would have ${bytes} bytes, but only ${STATE_BYTES_MAX} can be restored`;
  const hint = "shrink the state with `drover system gc`, or remove jobs and variables that you no longer need";
  throw new FailureError(failure("too_large", message, { hint }));
}

function checksums(description: string, stateSha256: string): string {
  return `${createHash("sha256").update(description).digest("hex")}  ${META}\n${stateSha256}  ${STATE}\n`;
}

/** Verifies an archive and decodes its state. If there is a `copy`, the encoded state is also written there. */
export async function inspectArchive(archive: Pieces, copy?: ScratchFile): Promise<Result<ArchiveContent>> {
  const entries = (await import("tar-stream")).extract();
  const reading = readEntries(entries, copy);
  const [read, unpacked] = await Promise.allSettled([reading, pipeline(archive, createGunzip(), entries)]);
  if (read.status === "rejected") return unreadable(read.reason);
  return unpacked.status === "rejected" ? unreadable(unpacked.reason) : ok(read.value);
}

async function readEntries(entries: Extract, copy: ScratchFile | undefined): Promise<ArchiveContent> {
  const [reader, hash, expected] = [new SnapshotReader(), createHash("sha256"), [META, STATE, SUMS]];
  let [description, sums] = ["", ""];
  let meta: ArchiveMeta | undefined;
  for await (const entry of entries) {
    checkHeader(entry.header, expected.shift());
    if (entry.header.name === META) meta = parseMeta((description = await text(entry)));
    else if (entry.header.name === SUMS) sums = await text(entry);
    else
      for await (const piece of entry as AsyncIterable<Uint8Array>) {
        hash.update(piece);
        reader.push(piece);
        await copy?.append([piece]);
      }
  }
  if (!meta || sums !== checksums(description, hash.digest("hex"))) throw damaged("its checksums do not match");
  return { meta, store: orThrow(reader.finish()), sections: reader.sections };
}

function checkHeader({ name, size = 0 }: { name: string; size?: number | undefined }, expected?: string): void {
  if (name !== expected) throw damaged(`it contains the unexpected file ${JSON.stringify(name)}`);
  const bytesMax = name === STATE ? STATE_BYTES_MAX : TEXT_BYTES_MAX;
  if (size > bytesMax) throw damaged(`${name} has more than ${bytesMax} bytes`);
}

function parseMeta(description: string): ArchiveMeta {
  const meta = JSON.parse(description) as ArchiveMeta;
  if (meta.Version > ARCHIVE_VERSION) {
    const message = `snapshot: archive version ${meta.Version} is newer than this program reads (${ARCHIVE_VERSION})`;
    throw new FailureError(failure("not_built", message));
  }
  if (typeof meta.Region !== "string") throw damaged("Drover has not written it");
  return meta;
}

function damaged(reason: string): FailureError {
  return new FailureError(failure("corrupt", `the snapshot cannot be used: ${reason}`));
}

function unreadable(error: unknown): Result<never> {
  const { code, message } = failureOf(error);
  if (code === "not_built") return err(code, message, { hint: "use a newer version of Drover" });
  if (error instanceof FailureError) return err(code, message, { hint: OTHER_FILE_HINT });
  if (error instanceof Error && "syscall" in error) return err("io", message);
  const reason = message === "incorrect header check" ? "gzip: invalid header" : message;
  return err("corrupt", `failed to decompress snapshot: ${reason}`, { hint: OTHER_FILE_HINT });
}
