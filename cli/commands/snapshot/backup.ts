import { statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename } from "node:path";
import { err, failureOf, ok, type Result } from "#core/base";
import {
  type Backup,
  type BackupKeys,
  checkBackupTarget,
  inspectArchive,
  ScratchFile,
  SMALL_FILE_BYTES_MAX,
  writeBackup,
} from "#cli/backup";
import { type Command, type Context, fail, failUsage, readTextFile } from "#cli/shell";
import { downloadSnapshot, saveWhole, staleFlag } from "./download.ts";
import { passphraseFlag, readNewPassphrase } from "./passphrase.ts";
import { showSummary } from "./backup-summary.ts";

const PREFIX = "Error writing the backup: ";

export const command: Command = {
  path: ["operator", "backup"],
  summary: "Writes the state and the keys of a region to an encrypted file",
  usage: "[options] <file>",
  help: `Writes everything that \`operator restore\` needs to bring the region back on empty machines: a snapshot, the keyring,
the authority of the mesh, and the gossip keys. The file is encrypted with a passphrase, and appears only when it is
complete. This command needs a management token. The exit code is 2 if the backup lacks a key of the keystore.`,
  usesApi: true,
  flags: [
    passphraseFlag,
    staleFlag,
    {
      name: "tls-file",
      type: "list",
      value: "path",
      help: "Adds the certificate or the key of your TLS authority. May be given several times.",
    },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const [path, ...others] = context.args;
  if (path === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <file>");
  try {
    const saved = await save(context, path);
    if (!saved.ok) return fail(context, PREFIX, saved.failure);
    const exitCode = showSummary(context, saved.value);
    context.io.out(`\nBackup written to ${path}\n`);
    return exitCode;
  } catch (error) {
    return fail(context, PREFIX, failureOf(error));
  }
}

async function save(context: Context, path: string): Promise<Result<Backup>> {
  const checked = await checkBackupTarget(path);
  if (!checked.ok) return checked;
  const tlsFiles = readTlsFiles(context.flags.list("tls-file"));
  if (!tlsFiles.ok) return tlsFiles;
  const passphrase = await readNewPassphrase(context);
  if (!passphrase.ok) return passphrase;
  await using archive = await ScratchFile.create(tmpdir());
  const downloaded = await downloadSnapshot(context, (bytes) => archive.appendNow(bytes));
  if (!downloaded.ok) return downloaded;
  // The keys are read after the snapshot, so that they include a key that was created in the meantime.
  const keys = await readKeys(context);
  if (!keys.ok) return keys;
  const snapshot = await inspectArchive(archive.read());
  if (!snapshot.ok) return snapshot;
  const backup = { snapshot: snapshot.value, keys: keys.value, tlsFiles: tlsFiles.value };
  return await saveWhole(path, async (file) => {
    await writeFile(file, await writeBackup(archive, backup, passphrase.value), { signal: context.signal });
    return ok(backup);
  });
}

function readTlsFiles(paths: readonly string[]): Result<Map<string, string>> {
  const files = new Map<string, string>();
  for (const path of paths) {
    if (files.has(basename(path)))
      return err("invalid", `-tls-file names two files called ${basename(path)}; rename one`);
    if (statSync(path).size > SMALL_FILE_BYTES_MAX)
      return err("too_large", `-tls-file ${path} has more than ${SMALL_FILE_BYTES_MAX} bytes; name a PEM file`);
    files.set(basename(path), readTextFile(path));
  }
  return ok(files);
}

async function readKeys({ api, flags }: Context): Promise<Result<BackupKeys>> {
  const answer = await api.call("keyring.export", { query: { stale: flags.bool("stale") || undefined } });
  if (answer.ok) return ok(JSON.parse(answer.value.body) as BackupKeys);
  if (answer.failure.code !== "not_found") return answer;
  return err("not_built", "the agent or its leader runs release 0.1.0, which cannot export its keys", {
    hint: "until they are upgraded, use `drover operator snapshot save` and copy server/keystore of a data directory",
  });
}
