/** A backup is a tar archive that is encrypted with a passphrase in the format of age (https://age-encryption.org/v1). */
import { createReadStream, statSync } from "node:fs";
import { basename } from "node:path";
import { ReadableStream } from "node:stream/web";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { Decrypter, Encrypter } from "age-encryption";
import { type Extract, extract, pack } from "tar-stream";
import { err, failure, FailureError, failureOf, ok, orThrow, type Result } from "#core/base";
import { type ArchiveContent, type BackupKeys, inspectArchive, type ScratchFile } from "#server/backup";

const [KEYS, SNAPSHOT, TLS_FOLDER] = ["keys.json", "state.snap", "tls/"];
/** The maximum size of each file in a backup, except for the snapshot. */
export const SMALL_FILE_BYTES_MAX = 1024 * 1024;
/** The recommended cost of scrypt, as a power of two. Deriving the key takes 256 MiB of memory. */
const WORK_FACTOR = 18;
const AGE_HEADER = "age-encryption.org/v1\n";
const OTHER_FILE_HINT = "use an intact file from `drover operator backup`";

interface BackupExtras {
  readonly keys: BackupKeys;
  /** The contents of the TLS authority's files, by their names. */
  readonly tlsFiles: ReadonlyMap<string, string>;
}

export interface Backup extends BackupExtras {
  readonly snapshot: ArchiveContent;
}

/** A backup may replace an earlier one or an empty file, but not a key that a mistyped command names as its target. */
export async function checkBackupTarget(path: string): Promise<Result<void>> {
  const existing = statSync(path, { throwIfNoEntry: false });
  if (!existing) return ok(undefined);
  if (existing.isFile() && AGE_HEADER.startsWith(await headerOf(path))) return ok(undefined);
  return err("conflict", `${path} already exists and is not a backup`, { hint: "choose another name for the backup" });
}

export async function isBackup(path: string): Promise<boolean> {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true && (await headerOf(path)) === AGE_HEADER;
}

function headerOf(path: string): Promise<string> {
  return text(createReadStream(path, { end: AGE_HEADER.length - 1 }));
}

/** Returns the pieces of the encrypted file. */
export async function writeBackup(
  snapshot: ScratchFile,
  { keys, tlsFiles }: BackupExtras,
  passphrase: string,
  workFactor = WORK_FACTOR,
): Promise<AsyncIterable<Uint8Array>> {
  const [archive, encrypter, mode] = [pack(), new Encrypter(), 0o600];
  archive.entry({ name: KEYS, mode }, JSON.stringify(keys));
  for (const [name, content] of tlsFiles) archive.entry({ name: TLS_FOLDER + name, mode }, content);
  pipeline(snapshot.read(), archive.entry({ name: SNAPSHOT, mode, size: snapshot.bytes })).then(
    () => archive.finalize(),
    (error: Error) => archive.destroy(error),
  );
  encrypter.setPassphrase(passphrase);
  encrypter.setScryptWorkFactor(workFactor);
  return encrypter.encrypt(ReadableStream.from<Uint8Array>(archive));
}

/** Decrypts and decodes a backup. It succeeds only after the whole file has been authenticated. */
export async function readBackup(file: AsyncIterable<Uint8Array>, passphrase: string): Promise<Result<Backup>> {
  const plain = await decrypt(file, passphrase);
  if (!plain.ok) return plain;
  const entries = extract();
  const [read, unpacked] = await Promise.allSettled([
    readEntries(entries),
    pipeline(authenticated(plain.value), entries),
  ]);
  if (unpacked.status === "rejected" && unpacked.reason instanceof FailureError) return unreadable(unpacked.reason);
  if (read.status === "rejected") return unreadable(read.reason);
  return unpacked.status === "rejected" ? unreadable(unpacked.reason) : ok(read.value);
}

async function decrypt(
  file: AsyncIterable<Uint8Array>,
  passphrase: string,
): Promise<Result<AsyncIterable<Uint8Array>>> {
  const decrypter = new Decrypter();
  decrypter.addPassphrase(passphrase);
  try {
    return ok(await decrypter.decrypt(ReadableStream.from(file)));
  } catch (error) {
    const { message } = failureOf(error);
    if (error instanceof Error && "syscall" in error) return err("io", message);
    if (message.startsWith("no identity matched"))
      return err("denied", "the passphrase is wrong, or the beginning of the file is damaged", {
        hint: "use the passphrase that `drover operator backup` was given",
      });
    // The library's message is left out, because it may quote the file.
    return err("corrupt", "the file is not a backup, or its beginning is damaged", {
      hint: `${OTHER_FILE_HINT}; a snapshot needs \`drover operator snapshot restore\``,
    });
  }
}

async function* authenticated(plain: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* plain;
  } catch (error) {
    throw damaged(`the file is truncated or has been altered (${failureOf(error).message})`);
  }
}

async function readEntries(entries: Extract): Promise<Backup> {
  const tlsFiles = new Map<string, string>();
  let keys: BackupKeys | undefined;
  let snapshot: ArchiveContent | undefined;
  for await (const entry of entries) {
    const { name, size = 0 } = entry.header;
    if (name === SNAPSHOT) snapshot = orThrow(await inspectArchive(entry));
    else if (size > SMALL_FILE_BYTES_MAX) throw damaged(`${JSON.stringify(name)} in the backup is too large`);
    else if (name === KEYS) keys = parseKeys(await text(entry));
    else if (name === TLS_FOLDER + basename(name)) tlsFiles.set(basename(name), await text(entry));
    else throw damaged(`the backup contains the unexpected file ${JSON.stringify(name)}`);
  }
  if (!keys || !snapshot) throw damaged(`the backup lacks ${keys ? SNAPSHOT : KEYS}`);
  return { keys, snapshot, tlsFiles };
}

function parseKeys(json: string): BackupKeys {
  try {
    const { WrappingKeys, GossipKeys } = JSON.parse(json) as BackupKeys;
    return { WrappingKeys: { ...WrappingKeys }, GossipKeys: [...GossipKeys] };
  } catch {
    // The message of a syntax error would quote the keys.
    throw damaged(`${KEYS} in the backup is malformed`);
  }
}

function damaged(message: string): FailureError {
  return new FailureError(failure("corrupt", message, { hint: OTHER_FILE_HINT }));
}

function unreadable(error: unknown): Result<never> {
  return {
    ok: false,
    failure: error instanceof FailureError ? error.failure : damaged(failureOf(error).message).failure,
  };
}
