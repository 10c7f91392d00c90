import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { err, failureOf, ok, type Result } from "#core/base";
import { checkRestoreTarget, restoreDataDirectory } from "#cli/agent";
import { type Backup, readBackup } from "#cli/backup";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { passphraseFlag, readPassphrase } from "./passphrase.ts";
import { showSummary } from "./backup-summary.ts";

export const command: Command = {
  path: ["operator", "restore"],
  summary: "Prepares a new server from a backup of its region",
  usage: "[options] <file>",
  help: `Writes the state and the keys from \`operator backup\` into an empty data directory. Run it with the same file on every
server before you start them, as the user of the agent. The servers then form a new cluster with the restored state.
Nothing is written unless the whole file is intact. To replace the state of running servers, use
\`operator snapshot restore\`.`,
  usesApi: false,
  flags: [
    { name: "data-dir", type: "text", value: "path", help: "The data directory of the new server." },
    passphraseFlag,
    { name: "tls-dir", type: "text", value: "path", help: "Writes the files of the TLS authority to this folder." },
    { name: "verify", type: "bool", help: "Only checks the file and shows what it contains." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const [[path, ...others], dataDir, tlsDir] = [args, flags.text("data-dir"), flags.text("tls-dir")];
  if (path === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <file>");
  if (flags.bool("verify") === Boolean(dataDir || tlsDir))
    return failUsage(context, "This command needs either -verify, or at least one of -data-dir and -tls-dir");
  const restored = await restore(context, path, dataDir, tlsDir).catch((error: unknown) =>
    err("io", failureOf(error).message),
  );
  if (!restored.ok) return fail(context, `Error restoring ${path}: `, restored.failure);
  const exitCode = showSummary(context, restored.value);
  if (flags.bool("verify")) io.out("\nThe backup is intact.\n");
  if (tlsDir) io.out(`\nTLS files written to ${tlsDir}\n`);
  if (dataDir)
    io.out(
      `\nServer restored to ${dataDir}\nRestore the other servers from the same file, and start all with region = "${restored.value.snapshot.meta.Region}".\n`,
    );
  return exitCode;
}

async function restore(context: Context, path: string, dataDir?: string, tlsDir?: string): Promise<Result<Backup>> {
  const checked = dataDir ? checkRestoreTarget(dataDir) : ok(undefined);
  if (!checked.ok) return checked;
  await using file = await open(path);
  const passphrase = await readPassphrase(context);
  const backup = passphrase.ok ? await readBackup(file.createReadStream(), passphrase.value) : passphrase;
  if (context.signal.aborted) return err("cancelled", "the restore was interrupted, and nothing has been written");
  if (!backup.ok) return backup;
  const { snapshot, keys, tlsFiles } = backup.value;
  const written = tlsDir ? writeTlsFiles(tlsDir, tlsFiles) : ok([]);
  if (!written.ok) return written;
  const restored = dataDir ? await restoreDataDirectory(dataDir, snapshot.store, keys) : ok(undefined);
  if (restored.ok) return backup;
  for (const each of written.value) rmSync(each);
  return restored;
}

/** Returns the paths of the new files. */
function writeTlsFiles(folder: string, files: Backup["tlsFiles"]): Result<string[]> {
  if (files.size === 0) return err("not_found", "the backup contains no TLS files", { hint: "leave out -tls-dir" });
  const paths = [...files.keys()].map((name) => join(folder, name));
  const existing = paths.find((path) => existsSync(path));
  if (existing) return err("conflict", `${existing} already exists`, { hint: "choose another folder for -tls-dir" });
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const [name, content] of files) writeFileSync(join(folder, name), content, { flag: "wx", mode: 0o600 });
  return ok(paths);
}
